#pragma once
// A member's point-in-time view of its cluster and groups.

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "quorate/options.h"
#include "quorate/result.h"

namespace quorate::v1 {

/// The status of a group, as seen by this member.
struct GroupStatus {
  GroupNumber number = 0;          ///< The number passed to Node::group.
  std::string leader;              ///< The leader's name, or empty if the leader is unknown.
  bool is_leader = false;          ///< True if this member believes that it is the leader.
  std::uint64_t term = 0;          ///< Increases with each election. Called a ballot in Multi-Paxos, an epoch in ZAB.
  std::uint64_t applied = 0;       ///< The Step::index of the last command applied on this member.
  std::uint32_t version = 1;       ///< The Step::version of the next command.
  std::optional<Error> stopped{};  ///< The reason the group stopped on this member. Unset while it is running.
  bool is_hosted = true;           ///< False if the group is placed on other members, or is deleted.
  /// The last placement from Node::place_group, even if the group is still moving. Unset if all members host the group.
  std::optional<Placement> placement{};
  bool is_moving = false;  ///< True until the members of `placement` have taken over. See Node::move_progress.
  /// Increases with each recovery of the group, and when its number is used again. Step::index may then go back.
  std::uint32_t timeline = 0;
};

/// The status of a group on one of its hosts, as reported by that host.
struct ReplicaStatus {
  std::string name;             ///< The host's name.
  bool has_responded = false;   ///< If false, the other fields have their defaults.
  bool is_voter = false;        ///< True if it is a voter according to its own log.
  bool is_running = false;      ///< True if its state machine is open, has loaded its state and has not stopped.
  std::uint64_t log_index = 0;  ///< The end of its log. One log entry can hold many commands.
  std::uint64_t applied = 0;    ///< The Step::index of the last command that it has applied.
};

/// The result of Node::move_progress.
struct MoveProgress {
  bool is_moving = false;                 ///< See GroupStatus::is_moving.
  std::vector<ReplicaStatus> replicas{};  ///< The old and the new hosts, ordered by name.
  std::string description{};              ///< The same as text, with one line for each host.
};

/// The result of Node::plan_recovery.
struct RecoveryPlan {
  GroupNumber group = 0;                  ///< The group to recover.
  std::uint64_t id = 0;                   ///< Identifies the timeline, the source and the end of its log.
  std::string source{};                   ///< The member with the most recent log. The group continues from its copy.
  std::vector<ReplicaStatus> replicas{};  ///< The hosts, ordered by name.
  std::string description{};              ///< For the operator: what is kept, and what may be lost.
};

/// The status of a cluster member, as seen by this member.
struct MemberStatus {
  std::string name;        ///< The name specified in Options::members or Node::add_member.
  std::string address;     ///< The member's `host:port`.
  bool is_voter = false;   ///< True if it votes in all groups without a placement. False for a learner.
  bool is_linked = false;  ///< True if the local node is connected to the member. Always true for the local node.
  std::string metadata{};  ///< The member's Options::metadata at its last start. Empty until its first.
};

/// The node's status and its view of the cluster.
struct NodeStatus {
  std::string name;  ///< This member's name.
  /// True once this member has announced itself and its address to the cluster, and is a voter in every group in which
  /// it should be one. False if one of its state machines has stopped, or is more than about 3 s behind those of the
  /// other members.
  bool is_ready = false;
  std::vector<MemberStatus> members;  ///< All members, including this one.
  std::vector<GroupStatus> groups;    ///< The groups opened on this node, ordered by group number.
  /// The reason the node stopped, such as a disk failure or removal from the cluster. Unset while the node is running.
  std::optional<Error> stopped{};
};

}  // namespace quorate::v1
