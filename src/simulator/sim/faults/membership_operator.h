#pragma once
// Changes group memberships arbitrarily and at inconvenient moments, and finally makes every server a voter again. It
// goes directly to the consensus core, past the safety checks of the services.
//
// In the membership group, servers only become voters and learners, and the groups that mirror it follow. A server
// that leaves an independent group keeps its replica and its connections, and may be added again.
// Owned by the fault injector.

#include <cstdint>
#include <vector>

#include "simulator/sim/cluster.h"

namespace quorate::sim {

class MembershipOperator {
 public:
  explicit MembershipOperator(Cluster& cluster) : cluster_(cluster) {}

  /// The groups that it changes: the membership group, then the independent groups. Empty if no server runs.
  [[nodiscard]] std::vector<GroupId> groups() const;
  /// The number of ways to assign roles to the servers. The `roles` argument of change() is below this number.
  [[nodiscard]] std::uint64_t choices() const;
  /// Asks the leader of `group` to change to the membership that `roles` encodes. Returns that leader, or null if there
  /// is none.
  const Server* change(GroupId group, std::uint64_t roles);
  /// Asks `leader` to make a voter of the membership group a learner, or the reverse. That ends restore_all().
  void toggle_vote(const Server& leader, NodeId member);
  /// From now on, undoes all changes.
  void restore_all(std::uint64_t = 0);

 private:
  void request_change(const Server& leader, GroupId group, consensus::Membership target);

  Cluster& cluster_;
  std::uint64_t requested_ = 0;
  bool restores_ = true;
};

}  // namespace quorate::sim
