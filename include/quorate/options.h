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

/// Files in PEM for TLS between the members. Both sides show a certificate.
struct Tls {
  Path certificate;  ///< This member's certificate, valid for the host of its address.
  Path key;          ///< Its private key.
  Path authority;    ///< The authorities that sign the members' certificates.
};

/// How important a log line is.
enum class Severity {
  info,     ///< Normal events, such as a new leader.
  warning,  ///< Something needs attention, and the node goes on.
  error,    ///< A group or the node has stopped.
};

/// The settings of a node. Node::open refuses a wrong one, and names the field.
struct Options {
  /// This member's name. It must be in `members`.
  std::string name;
  /// The directory for all data of this member. It is created if it is missing. One node at a time can use it.
  Path directory;
  /// The first members, equal on all of them. With `join`: this member and at least one running member.
  /// Once the directory has data, the node knows the members from there.
  std::vector<Member> members;
  /// True for a member that Node::add_member has added to a running cluster. It matters only for an empty directory.
  bool join = false;
  /// `host:port` to listen on. Empty: this member's address.
  std::string listen{};
  /// Equal on all members, and fixed for the life of the cluster.
  Protocol protocol = Protocol::raft;
  /// Without it, the links are neither encrypted nor authenticated. It needs a library that was built with OpenSSL.
  std::optional<Tls> tls{};

  /// A call without a result fails after this time. Backups have no limit.
  std::chrono::milliseconds timeout{10'000};
  /// A follower that hears no leader for this time begins an election. From 50 ms to 50 s.
  std::chrono::milliseconds election_timeout{1'000};
  /// A session that this member opens ends after this time without a command, by Step::time.
  std::chrono::seconds session_timeout{3'600};
  /// A longer command is refused. At most 64 MiB.
  std::size_t max_command_bytes = std::size_t{1} << 20;
  /// A machine in memory is saved when its log has grown by this much, or by the last saved size if that is more.
  std::uint64_t save_after_bytes = std::uint64_t{64} << 20;
  /// Runs machines and callbacks on the thread of consensus, which saves two thread switches for each batch of
  /// commands. Only for machines whose functions all take microseconds: a slow one delays all groups, and can cause an
  /// election.
  bool apply_on_loop = false;

  /// Gets each log line, without a newline. The library prints nothing itself. Called on a thread of the node.
  std::function<void(Severity severity, std::string_view line)> on_log{};
  /// Gets the name of a group's new leader; empty: none is known. It is only a hint, not a lock.
  /// Called on a thread of the node.
  std::function<void(GroupNumber group, std::string_view leader)> on_leader{};
};

}  // namespace quorate::v1
