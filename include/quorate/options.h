#pragma once
// Node configuration. Only `name`, `directory` and `members` are required.
//
// If any callback throws, the library catches the exception, reports it to `on_log`, and keeps running.

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "quorate/state_machine.h"

namespace quorate::v1 {

/// Identifies a group within its cluster. Choose any number from 1 to 1,000,000.
using GroupNumber = std::uint32_t;

/// A cluster member's name and address.
struct Member {
  std::string name;     ///< Must be non-empty and unique within the cluster.
  std::string address;  ///< The `host:port` that other members use to reach this member.
};

/// The members that host a group, by name.
struct Placement {
  std::vector<std::string> voters;      ///< A majority of them must be running. Must not be empty.
  std::vector<std::string> learners{};  ///< They have the state and serve calls, but never vote or lead.
};

/// The consensus protocol used by all groups. Every protocol provides the same guarantees.
enum class Protocol {
  raft,         ///< Raft, with pre-vote and joint consensus.
  multi_paxos,  ///< Multi-Paxos.
  zab,          ///< ZooKeeper's atomic broadcast.
};

/// PEM files for mutual TLS between members.
struct Tls {
  Path certificate;  ///< This member's certificate. Must be valid for the host in the member's address.
  Path key;          ///< The certificate's private key.
  Path authority;    ///< The certificate authorities (CAs) that sign the members' certificates.
};

/// The severity of a log line.
enum class Severity {
  info,     ///< Normal events, such as a leader change.
  warning,  ///< Something needs attention, but the node keeps running.
  error,    ///< A group or the node has stopped, or a callback has thrown an exception.
};

/// Node configuration. If a setting is invalid, Node::open returns an error that names the field.
struct Options {
  /// This member's name. Must be listed in `members`.
  std::string name;
  /// This member's data directory. It is created if it does not exist. Only one node can use it at a time.
  Path directory;
  /// The initial members. The list must be identical on all of them. With `join`, list this member and at least one
  /// running member. Once the directory contains data, the node uses the stored membership, and takes only addresses
  /// from this list. If its own address has changed, it announces the new one to the cluster.
  std::vector<Member> members;
  /// Set to true if this member was added to a running cluster with Node::add_member. Ignored unless the directory is
  /// empty.
  bool join = false;
  /// The `host:port` to listen on. Defaults to this member's address.
  std::string listen{};
  /// Must be the same on all members and cannot be changed after the cluster is created.
  Protocol protocol = Protocol::raft;
  /// Without TLS, peer connections are neither encrypted nor authenticated. To use TLS, build the library with OpenSSL.
  std::optional<Tls> tls{};

  /// The timeout for each call, unless Group::with_timeout sets another. Saves and backups never time out.
  std::chrono::milliseconds timeout{10'000};
  /// How long a follower waits to hear from a leader before starting an election. Must be between 50 ms and 50 s.
  std::chrono::milliseconds election_timeout{1'000};
  /// Sessions opened by this member expire after this long without a command, as measured by Step::time.
  std::chrono::seconds session_timeout{3'600};
  /// The maximum command size; larger commands are rejected. Must not exceed 64 MiB.
  std::size_t max_command_bytes = std::size_t{1} << 20;
  /// An in-memory state machine is saved whenever its log has grown by this many bytes or by the size of the last
  /// snapshot, whichever is larger. An on-disk one commits whenever its log or its files have grown by this many bytes.
  std::uint64_t save_after_bytes = std::uint64_t{64} << 20;
  /// Runs state machines and callbacks on the consensus thread, which saves two context switches per batch of commands.
  /// Enable this only if every state machine function returns within microseconds: a slow function delays all groups
  /// and can trigger an election.
  bool apply_on_loop = false;
  /// If set, a leader that is much slower than another voter transfers its leadership, and among healthy voters one
  /// with the highest priority leads. A member without a priority counts as 1.
  std::optional<std::uint32_t> leader_priority{};
  /// The disk space that the node keeps free; 0 means none. The default is a quarter of the disk, and at most 2 GiB.
  /// While no majority has more free space than this, commands fail with ErrorCode::not_done.
  std::optional<std::uint64_t> disk_reserve_bytes{};
  /// Returns true for a command that must work while the disks are full, such as a deletion. Called only then, on the
  /// consensus thread, so it must be fast. An exception counts as false.
  std::function<bool(GroupNumber group, std::string_view command)> frees_space{};

  /// Receives each log line, without a trailing newline. The library itself never prints anything. Called on one of the
  /// node's threads.
  std::function<void(Severity severity, std::string_view line)> on_log{};
  /// Receives the name of a group's new leader, or an empty string if the leader is unknown. It receives this member's
  /// own name only after the local state machine has applied all commands from before the election. The next call for
  /// that group means that this leadership has ended; it also comes if the group or the node stops. Treat this as a
  /// hint, not as a lock. Called on one of the node's threads.
  std::function<void(GroupNumber group, std::string_view leader)> on_leader{};

  /// The maximum number of threads in the pool that the state machines share. A thread starts only when no other is
  /// free. On-disk state machines have a thread of their own instead, unless they set `own_thread` to false.
  /// Concurrent reads have a pool of the same size.
  std::size_t state_machine_threads = 5;
  /// How long Node::close waits for state machines and callbacks. One `election_timeout` is added for the transfer of
  /// leadership.
  std::chrono::milliseconds close_timeout{30'000};
  /// A new cluster accepts its first command only when all initial members have started. So members that have lost
  /// their directories cannot found a second cluster while another member is down. If true, a majority is enough: set
  /// it only for the first start.
  bool bootstrap_with_majority = false;
  /// How often a group's leader compares the members' state machines, if they have `replica_digest`. 0 means never.
  std::chrono::milliseconds compare_interval{600'000};
  /// Returns the highest Step::version that this member allows for a group, or 0 for no limit. While any member holds
  /// the old version, you can roll all members back to the old program. A limit never lowers the version. Node::group
  /// calls it once, on the calling thread, and fails with `refused` if it throws.
  std::function<std::uint32_t(GroupNumber group)> max_version{};
  /// A release of this library, such as "0.8", or empty for no limit. While any member sets it, the cluster keeps the
  /// data formats of that release, so you can roll back to a program that was built with it. Set it when you upgrade
  /// the library: it cannot undo an upgrade that has finished.
  std::string max_cluster_version{};

  /// Any bytes, at most 4,096, that all members see as MemberStatus::metadata. For example, the address of this
  /// member's API for clients. They are stored in the cluster at each start.
  std::string metadata{};
  /// Receives NodeStatus::members once this member has caught up after its start. Later it is called when a member is
  /// added, removed, promoted or demoted, or has a new address or new metadata. Changes in quick succession may share a
  /// call. Called on one of the node's threads.
  std::function<void(const std::vector<struct MemberStatus>& members)> on_members{};
};

}  // namespace quorate::v1
