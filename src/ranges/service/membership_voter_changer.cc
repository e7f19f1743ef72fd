#include "ranges/service/membership_voter_changer.h"

#include <algorithm>
#include <optional>

#include "ranges/placement/membership_group_voters.h"

namespace quorate::ranges {
namespace {

constexpr int kElectionTimeoutsToChangeVote = 5;

}  // namespace

MembershipVoterChanger::~MembershipVoterChanger() {
  if (changing_ != 0) {
    node_.member_sync().members().abandon(changing_);
  }
}

void MembershipVoterChanger::tick(std::span<const NodeView> nodes) {
  service::ClusterMembers& members = node_.member_sync().members();
  const consensus::CoreStatus status = members.status();
  const bool has_listed_roles = node_.options().auto_join.has_value();
  // Only the leader changes the voters, and only one at a time.
  if (changing_ != 0 || status.role != consensus::Role::leader || status.is_changing_members) {
    return;
  }
  if (node_.is_stopping() || has_listed_roles) {
    return;
  }
  const auto serves_ranges = [nodes](const auto& started) {
    return std::ranges::binary_search(nodes, started.first, {}, &NodeView::id);
  };
  const std::optional<VoteChange> next = plan_vote(nodes, status.membership.voters);
  if (!next || !std::ranges::all_of(members.published(), serves_ranges)) {
    return;
  }
  using Kind = service::MemberChange::Kind;
  const bool grows = next->from.is_none();
  if (grows && !node_.identity().quorum_sizes.are_majorities()) {
    return;  // the operator has configured quorum sizes for the current number of voters
  }
  reason_ = node_.name_of(next->to) + (grows ? " votes" : " votes in place of " + node_.name_of(next->from)) + ": " +
            next->reason;
  const node::NodeContext& node_context = node_.context();
  changing_ = members.change({.kind = grows ? Kind::promote : Kind::demote,
                              .node = grows ? next->to : next->from,
                              .successor = grows ? NodeId() : next->to},
                             node_context.clock.now() + kElectionTimeoutsToChangeVote * node_context.election_timeout,
                             service::ResponseCallback::to<&MembershipVoterChanger::on_changed>(this));
}

/// Called when a voter change ends. If it was refused, as when a learner still lags, the next tick() retries it.
void MembershipVoterChanger::on_changed(std::uint64_t, const service::Response& response) {
  changing_ = 0;
  if (response.outcome == service::Outcome::ok) {
    node_.context().notify({.message = "the cluster has changed its voters", .fields = {{"change", reason_}}});
  }
}

}  // namespace quorate::ranges
