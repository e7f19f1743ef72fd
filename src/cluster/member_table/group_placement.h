#pragma once
// The members that host a listed group (member_table.h), if that is not all of them.
//
//   place()  the group moves: the wanted members and its `sources` host it
//   settle() the group has committed the wanted membership: the sources are `leaving`, and delete their replicas
//   release() one of them has done so
//
// Invariants:
//   1. Every member that the group may need for a quorum is a host.
//   2. A leaving member is not wanted. So it never deletes a replica that the group counts on again.
//   3. A deleted group stays deleted. A group with another id may succeed it (MemberTable::replacing()).
// A value type, and a part of the replicated MemberTable.

#include <cstdint>
#include <set>
#include <string>

#include "base/bytes.h"
#include "consensus/contract/entry.h"

namespace quorate::cluster {

struct GroupPlacement {
  consensus::Membership wanted{};  ///< without voters: the group is deleted
  std::uint64_t epoch = 0;         ///< increases with each change of `wanted`
  bool is_settled = false;
  std::set<NodeId> sources{};  ///< the hosts of earlier epochs; empty once the group has settled
  std::set<NodeId> leaving{};
  consensus::Membership before{};  ///< the members before the move, until it has settled; empty before version 4
  /// The deleted group from whose copy this one begins, until it has settled. Such copies are kept meanwhile.
  GroupId origin{};
  LogIndex origin_end{};  ///< the origin's copy must reach this index
  /// If a recovery has replaced this deleted group: the history of the copy that it chose, as an encoded HeldHistory.
  /// Empty before version 6.
  std::string end{};

  [[nodiscard]] bool is_deleted() const { return wanted.voters.empty(); }
  /// True if the group waits for an operator to choose a copy of `origin`.
  [[nodiscard]] bool is_lost() const { return is_deleted() && !origin.is_none(); }
  [[nodiscard]] bool is_host(NodeId node) const { return wanted.contains(node) || sources.contains(node); }

  /// Begins a move to `target`, or deletes the group if `target` has no voters. Does nothing if `target` has a leaving
  /// member.
  void place(const consensus::Membership& target);
  void settle();
  void release(NodeId node) { leaving.erase(node); }
  /// Forgets the nodes that have left the cluster. If no wanted voter remains, the other hosts take over. If no host
  /// remains, the group is deleted. Both happen only when a survivor has forced the others out.
  void keep_only(const std::set<NodeId>& members);

  /// The fields of the message Placement, without the group's id (docs/internals/formats/member_table.md).
  [[nodiscard]] std::string encode() const;
  [[nodiscard]] static GroupPlacement decode(ByteView message);
};

}  // namespace quorate::cluster
