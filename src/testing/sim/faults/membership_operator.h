#pragma once
// A simulated operator that changes group memberships at inconvenient moments, and finally makes every node a voter
// again.
//
// A node that leaves a group keeps its replica and its connections, because it is in other groups. It may be added
// again. Owned by the fault injector.

#include <cstdint>

#include "testing/sim/cluster.h"

namespace quorate::sim {

class MembershipOperator {
 public:
  explicit MembershipOperator(Cluster& cluster) : cluster_(cluster) {}

  /// The number of ways to assign roles to the nodes. The `roles` argument of change() is below this number.
  [[nodiscard]] std::uint64_t choices() const;
  /// Asks the leader of `group` to change to the membership that `roles` encodes. Returns that leader, or 0 if there is
  /// none.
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
