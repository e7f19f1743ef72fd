#include "ranges/service/membership_voter_changer.h"

#include <algorithm>
#include <optional>

#include "ranges/placement/membership_group_voters.h"

namespace quorate::ranges {
namespace {

constexpr int kElectionTimeoutsToChangeVote = 5;
constexpr int kVotersToSurviveFailure = 3;

bool has_listed_roles(const node::Node& node) { return node.options().auto_join.has_value(); }

/// The change that the leader of the membership group makes next, as far as `node` knows.
std::optional<VoteChange> next_vote_change(const node::Node& node, std::span<const NodeView> nodes) {
  const service::ClusterMembers& members = node.member_sync().members();
  const auto serves_ranges = [nodes](const auto& started) {
    return std::ranges::binary_search(nodes, started.first, {}, &NodeView::id);
  };
  if (has_listed_roles(node) || !std::ranges::all_of(members.published(), serves_ranges)) {
    return std::nullopt;
  }
  std::optional<VoteChange> next = plan_vote(nodes, members.status().membership.voters);
  const bool grows = next && next->from.is_none();
  if (grows && !node.identity().quorum_sizes.are_majorities()) {
    return std::nullopt;  // the operator has configured quorum sizes for the current number of voters
  }
  return next;
}

}  // namespace

/// The leader's view differs from that of a new node, which takes a dead voter for one that is briefly down. The leader
/// also postpones some changes. So a learner does not rely on the plan alone.
bool awaits_vote_change(const node::Node& node, std::span<const NodeView> nodes) {
  if (has_listed_roles(node)) {
    return false;
  }
  if (next_vote_change(node, nodes)) {
    return true;
  }
  const consensus::Membership members = node.member_sync().members().status().membership;
  if (members.is_voter(node.identity().self)) {
    return false;
  }
  const auto is_up = [](const NodeView& one) { return one.health == NodeView::Health::up; };
  const auto is_lost_voter = [&](const NodeView& one) { return members.is_voter(one.id) && !is_up(one); };
  const auto could_vote = [&](const NodeView& one) { return is_up(one) && !one.is_draining; };
  const bool lacks_voters = std::ssize(members.voters) < kVotersToSurviveFailure &&
                            std::ranges::count_if(nodes, could_vote) >= kVotersToSurviveFailure &&
                            node.identity().quorum_sizes.are_majorities();
  return lacks_voters || std::ranges::any_of(nodes, is_lost_voter);
}

MembershipVoterChanger::~MembershipVoterChanger() {
  if (changing_ != 0) {
    node_.member_sync().members().abandon(changing_);
  }
}

void MembershipVoterChanger::tick(std::span<const NodeView> nodes) {
  service::ClusterMembers& members = node_.member_sync().members();
  const consensus::CoreStatus status = members.status();
  // Only the leader changes the voters, and only one at a time.
  if (changing_ != 0 || status.role != consensus::Role::leader || status.is_changing_members || node_.is_stopping()) {
    return;
  }
  const std::optional<VoteChange> next = next_vote_change(node_, nodes);
  if (!next) {
    return;
  }
  using Kind = service::MemberChange::Kind;
  const bool grows = next->from.is_none();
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
