#pragma once
// The settings of a node. Only the name, the directory and the members are required.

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

/// Identifies a group in its cluster: from 1 to 1,000,000. You choose it.
using GroupNumber = std::uint32_t;

/// A node of the cluster.
struct Member {
  std::string name;     ///< Unique in the cluster, and not empty.
  std::string address;  ///< `host:port`, at which the other members reach it.
};

/// The consensus protocol of all groups. The guarantees are the same for each.
enum class Protocol {
  raft,         ///< Raft, with pre-vote and joint consensus.
  multi_paxos,  ///< Multi-Paxos.
  zab,          ///< ZooKeeper's atomic broadcast.
};

/// PEM files for mutual TLS between the members.
struct Tls {
  Path certificate;  ///< This member's certificate, valid for the host of its address.
  Path key;          ///< Its private key.
  Path authority;    ///< The certificate authorities (CAs) that sign the members' certificates.
};

/// The severity of a log line.
enum class Severity {
  info,     ///< Normal events, such as a new leader.
  warning,  ///< Something needs attention, but the node keeps running.
  error,    ///< A group or the node has stopped.
};

/// The settings of a node. Node::open rejects an invalid setting, and names the field in its error.
struct Options {
  /// This member's name. It must be in `members`.
  std::string name;
  /// The directory for all data of this member. It is created if it is missing. One node at a time can use it.
  Path directory;
  /// The initial members; the list must be the same on all of them. With `join`: this member and at least one running
  /// member. Once the directory has data, the node uses the stored membership.
  std::vector<Member> members;
  /// True for a member that Node::add_member has added to a running cluster. It matters only for an empty directory.
  bool join = false;
  /// `host:port` to listen on. Empty: this member's address.
  std::string listen{};
  /// Must be the same on all members, and cannot change after the cluster is created.
  Protocol protocol = Protocol::raft;
  /// Without TLS, peer connections are neither encrypted nor authenticated. TLS requires a library that was built with
  /// OpenSSL.
  std::optional<Tls> tls{};

  /// The timeout of each call. Backups have no timeout.
  std::chrono::milliseconds timeout{10'000};
  /// A follower that does not hear from a leader for this time starts an election. From 50 ms to 50 s.
  std::chrono::milliseconds election_timeout{1'000};
  /// A session that this member opens expires after this time without a command, as measured by Step::time.
  std::chrono::seconds session_timeout{3'600};
  /// Larger commands are refused. At most 64 MiB.
  std::size_t max_command_bytes = std::size_t{1} << 20;
  /// An in-memory state machine is saved when its log has grown by this many bytes, or by the size of the last snapshot
  /// if that is larger.
  std::uint64_t save_after_bytes = std::uint64_t{64} << 20;
  /// Runs state machines and callbacks on the consensus thread, which saves two context switches for each batch of
  /// commands. Use it only for state machines whose functions all take microseconds: a slow one delays all groups, and
  /// can cause an election.
  bool apply_on_loop = false;

  /// Receives each log line, without a newline. The library prints nothing itself. Called on a thread of the node.
  std::function<void(Severity severity, std::string_view line)> on_log{};
  /// Receives the name of a group's new leader, or an empty string if none is known. It is only a hint, not a lock.
  /// Called on a thread of the node.
  std::function<void(GroupNumber group, std::string_view leader)> on_leader{};
};

}  // namespace quorate::v1
