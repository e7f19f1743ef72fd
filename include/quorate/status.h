#pragma once
// One member's point-in-time view of its cluster and its groups.

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "quorate/options.h"
#include "quorate/result.h"

namespace quorate::v1 {

/// A group, as this member sees it.
struct GroupStatus {
  GroupNumber number = 0;          ///< As given to Node::group.
  std::string leader;              ///< The leader's name. Empty: none is known.
  bool is_leader = false;          ///< True if this member believes that it is the leader.
  std::uint64_t term = 0;          ///< Increases with each election. A ballot in Multi-Paxos, an epoch in ZAB.
  std::uint64_t applied = 0;       ///< The Step::index of the last command that this member has applied.
  std::uint32_t version = 1;       ///< The Step::version of the next command.
  std::optional<Error> stopped{};  ///< Why the group has stopped on this member; unset while it runs.
};

/// A member, as this member sees it.
struct MemberStatus {
  std::string name;        ///< As in Options::members or Node::add_member.
  std::string address;     ///< `host:port`.
  bool is_voter = false;   ///< True if it votes in all groups. False while a new member catches up.
  bool is_linked = false;  ///< True if this member has a connection to it, and for this member itself.
};

/// The node, and what it knows of the cluster.
struct NodeStatus {
  std::string name;       ///< This member's name.
  bool is_ready = false;  ///< True once the cluster knows that this member runs, and it votes in every group.
  std::vector<MemberStatus> members;  ///< All members, this one included.
  std::vector<GroupStatus> groups;    ///< The groups that this node has opened, by number.
  /// Why the node has stopped, such as a disk failure or removal; unset while it runs.
  std::optional<Error> stopped{};
};

}  // namespace quorate::v1
