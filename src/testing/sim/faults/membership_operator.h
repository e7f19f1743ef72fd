#pragma once
// An operator who changes the members of groups at bad moments, and in the end makes every node a voter again.
//
// A node that leaves a group keeps its replica and its connections, because it is in other groups. It may be added
// again. Owned by the faults of a run.

#include <cstdint>

#include "testing/sim/cluster.h"

namespace quorate::sim {

class MembershipOperator {
 public:
  explicit MembershipOperator(Cluster& cluster) : cluster_(cluster) {}

  /// The number of possible role assignments, for change().
  [[nodiscard]] std::uint64_t choices() const;
  /// Asks the leader of `group` for the membership with the number `roles`. Returns the node that was asked; 0 if there
  /// is no leader.
  std::uint32_t change(GroupId group, std::uint64_t roles);
  /// From now on, makes every node a voter in every group.
  void restore_all();

 private:
  void request_change(std::uint32_t node, GroupId group, consensus::Membership target);
  void restore(std::uint64_t);

  Cluster& cluster_;
  std::uint64_t requested_ = 0;
};

}  // namespace quorate::sim
