#include "simulator/sim/faults/membership_operator.h"

#include <algorithm>
#include <iterator>
#include <utility>

#include "node/member_group.h"

namespace quorate::sim {
namespace {

constexpr std::uint64_t kRoles = 4;  // number of role codes; 0 and 1: voter, 2: learner, 3: not a member
constexpr std::uint64_t kRequestIds = std::uint64_t{1} << 62;  // start of a request id range that no service uses
constexpr Duration kRestoreInterval = std::chrono::milliseconds(20);

}  // namespace

std::vector<GroupId> MembershipOperator::groups() const {
  const std::vector<Server*> members = cluster_.members();
  if (members.empty()) {
    return {};
  }
  std::vector all{members.front()->node().member_group() != nullptr ? node::MemberGroup::kGroup : node::kFirstGroup};
  for (const ClusterObserver* product : cluster_.observers) {
    std::ranges::copy(product->independent_groups(), std::back_inserter(all));
  }
  return all;
}

std::uint64_t MembershipOperator::choices() const {
  std::uint64_t count = 1;
  for (std::uint32_t i = 0; i < cluster_.settings().node_count; ++i) {
    count *= kRoles;
  }
  return count;
}

const Server* MembershipOperator::change(GroupId group, std::uint64_t roles) {
  const Server* const leader = cluster_.leader_of(group);
  if (leader == nullptr) {
    return nullptr;
  }
  consensus::Membership target;
  for (const NodeId member : cluster_.initial_members()) {
    const std::uint64_t role = std::exchange(roles, roles / kRoles) % kRoles;
    if (role < 2) {
      target.voters.push_back(member);
    } else if (role == 2 || group == groups().front()) {
      target.learners.push_back(member);
    }
  }
  request_change(*leader, group,
                 target.voters.empty() ? consensus::Membership{.voters = cluster_.initial_members()} : target);
  return leader;
}

void MembershipOperator::toggle_vote(const Server& leader, NodeId member) {
  restores_ = false;
  const GroupId group = groups().front();
  const consensus::Membership now = leader.host().status(group).membership;
  consensus::Membership target;
  for (const NodeId node : now.all_nodes()) {
    (now.is_voter(node) != (node == member) ? target.voters : target.learners).push_back(node);
  }
  request_change(leader, group, std::move(target));
}

/// Repeats until the run ends, because a server that was paused may still propose an old change.
void MembershipOperator::restore_all(std::uint64_t) {
  if (requested_ == 0 || !restores_) {
    return;
  }
  const std::vector<NodeId> all = cluster_.initial_members();
  for (const GroupId group : groups()) {
    if (const Server* leader = cluster_.leader_of(group);
        leader && leader->host().status(group).membership.voters != all) {
      request_change(*leader, group, {.voters = all});
    }
  }
  cluster_.schedule(kRestoreInterval, Callback<>::to<&MembershipOperator::restore_all>(this));
}

/// Sends the change request once. If the core refuses it, there is no retry, except by restore_all().
void MembershipOperator::request_change(const Server& leader, GroupId group, consensus::Membership target) {
  target.weights = leader.host().status(group).membership.weights;
  leader.host().replica(group).reconfigure(RequestId(kRequestIds + ++requested_), std::move(target), {});
}

}  // namespace quorate::sim
