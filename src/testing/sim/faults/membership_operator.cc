#include "testing/sim/faults/membership_operator.h"

#include <utility>

namespace quorate::sim {
namespace {

constexpr std::uint64_t kRoles = 4;  // number of role codes; 0 and 1: voter, 2: learner, 3: not a member
/// The group that keeps all nodes as members, because a node in no group would be removed from the cluster for good.
constexpr GroupId kGroupOfAll(1);
constexpr std::uint64_t kRequestIds = std::uint64_t{1} << 62;  // start of a request id range that no service uses
constexpr Duration kRestoreInterval = std::chrono::milliseconds(20);

}  // namespace

std::uint64_t MembershipOperator::choices() const {
  std::uint64_t count = 1;
  for (std::uint32_t node = 1; node <= cluster_.node_count(); ++node) {
    count *= kRoles;
  }
  return count;
}

std::uint32_t MembershipOperator::change(GroupId group, std::uint64_t roles) {
  const std::uint32_t leader = cluster_.leader_of(group);
  if (leader == 0) {
    return 0;
  }
  consensus::Membership target;
  target.weights = cluster_.all_voters().weights;
  for (std::uint32_t node = 1; node <= cluster_.node_count(); ++node) {
    const std::uint64_t role = std::exchange(roles, roles / kRoles) % kRoles;
    if (role < 2) {
      target.voters.emplace_back(node);
    } else if (role == 2 || group == kGroupOfAll) {
      target.learners.emplace_back(node);
    }
  }
  if (target.voters.empty()) {
    target = cluster_.all_voters();
  }
  request_change(leader, group, std::move(target));
  return leader;
}

void MembershipOperator::restore_all() { restore(0); }

/// Makes all nodes voters again. It repeats until the run ends, because a node that was paused may still propose an old
/// change.
void MembershipOperator::restore(std::uint64_t) {
  for (std::uint64_t group = 1; group <= cluster_.group_count(); ++group) {
    const std::uint32_t leader = cluster_.leader_of(GroupId(group));
    if (leader != 0 &&
        cluster_.node(leader).host().replica(GroupId(group)).status().membership != cluster_.all_voters()) {
      request_change(leader, GroupId(group), cluster_.all_voters());
    }
  }
  cluster_.queue().schedule(cluster_.now() + kRestoreInterval, Owner{},
                            Callback<>::to<&MembershipOperator::restore>(this));
}

/// Sends the change request once. If the core refuses it, there is no retry, except by restore().
void MembershipOperator::request_change(std::uint32_t node, GroupId group, consensus::Membership target) {
  cluster_.node(node).host().replica(group).reconfigure(RequestId(kRequestIds + ++requested_), std::move(target), {});
}

}  // namespace quorate::sim
