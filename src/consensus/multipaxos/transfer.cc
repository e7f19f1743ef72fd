// Leadership transfer: the target catches up, then is told to campaign at once.

#include <algorithm>
#include <utility>

#include "base/assert.h"
#include "consensus/multipaxos/core.h"

namespace quorate::multipaxos {

using namespace consensus;  // NOLINT(google-build-using-namespace)

void MultiPaxosCore::handle(const TransferLeadership& input) {
  const NodeId to = is_leader() && input.to.is_none() ? furthest_voter() : input.to;
  if (!is_leader() || find_follower(to) == nullptr || !membership().is_voter(to)) {
    return;  // this node does not lead, or no other node can
  }
  if (!can_be_succeeded()) {
    trace(TracePoint::transfer_refused, to.value());
    return;
  }
  begin_transfer(to);
}

/// If phase 2 needs fewer voters than phase 1, a leader may still work although too few voters are left for an
/// election. A transfer would then leave the group without a leader.
bool MultiPaxosCore::can_be_succeeded() const {
  const auto reachable = std::ranges::count_if(voters(), [this](NodeId node) { return !links_.is_down(node); });
  return static_cast<std::size_t>(reachable) >= needed(Phase::one, voters().size());
}

void MultiPaxosCore::begin_transfer(NodeId to) {
  QUORATE_ASSERT(find_follower(to) != nullptr, "leadership is transferred to a member", to);
  trace(TracePoint::transfer_started, to.value());
  lead_->transfer = Transfer{.to = to, .ticks_left = heartbeats_per_election_timeout(config_)};
  drop(std::exchange(lead_->waiting, {}));
  try_transfer();
}

void MultiPaxosCore::retire_if_removed() {
  if (!is_voter()) {
    become_follower(NodeId(), RoleCause::vote_lost);
  }
}

/// The leader takes no proposals during a transfer, so the target certainly catches up.
void MultiPaxosCore::try_transfer() {
  if (!lead_ || !lead_->transfer || lead_->transfer->told) {
    return;
  }
  const NodeId to = lead_->transfer->to;
  const Follower* target = find_follower(to);
  if (target->end_from(lead_->first) < lead_->last) {
    trace(TracePoint::transfer_waits, to.value(), target->match().value());
    return;
  }
  lead_->transfer->told = true;
  send(to, CampaignNow{.ballot = state_.promised});
  retire_if_removed();
}

void MultiPaxosCore::on(NodeId from, const CampaignNow& message) {
  if (role_ != Role::follower || from != leader_ || !is_voter() || is_uncertain()) {
    trace(TracePoint::stale_message_ignored, from.value(), Ballot::of(message.ballot).round);
    return;
  }
  trace(TracePoint::campaign_by_transfer, round());
  prepare(true);
}

}  // namespace quorate::multipaxos
