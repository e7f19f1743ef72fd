// Leadership transfer: the target catches up, then is told to campaign at once.

#include <algorithm>
#include <utility>

#include "base/assert.h"
#include "consensus/multipaxos/core.h"

namespace quorate::multipaxos {

using namespace consensus;  // NOLINT(google-build-using-namespace)

void MultiPaxosCore::handle(const TransferLeadership& input) {
  const NodeId to = is_leader() && input.to.is_none() ? most_up_to_date_voter() : input.to;
  if (!is_leader() || find_follower(to) == nullptr || !membership().is_voter(to)) {
    return;  // this node is not the leader, or there is no valid target
  }
  // A named target may reach voters that this node does not. Only the caller can know that.
  if (input.to.is_none() && !can_transfer_leadership()) {
    trace(TracePoint::transfer_refused, to.value());
    return;
  }
  begin_transfer(to);
}

/// True if enough voters are reachable for an election. If phase 2 needs fewer voters than phase 1, a leader may still
/// commit with too few voters for an election. A transfer would then leave the group without a leader.
bool MultiPaxosCore::can_transfer_leadership() const {
  const auto reachable = std::ranges::count_if(voters(), [this](NodeId node) { return !links_.is_down(node); });
  return static_cast<std::size_t>(reachable) >= needed(Phase::one, voters().size());
}

void MultiPaxosCore::begin_transfer(NodeId to) {
  QUORATE_ASSERT(find_follower(to) != nullptr, "leadership is transferred to a member", to);
  trace(TracePoint::transfer_started, to.value());
  leader_state_->transfer = Transfer{.to = to, .ticks_left = heartbeats_per_election_timeout(config_)};
  drop(std::exchange(leader_state_->waiting, {}));
  try_transfer();
}

void MultiPaxosCore::step_down_if_removed() {
  if (!is_voter()) {
    become_follower(NodeId(), RoleCause::no_longer_voter);
  }
}

/// Tells the transfer's target to campaign once it has caught up. It can catch up because the leader accepts no
/// proposals during a transfer.
void MultiPaxosCore::try_transfer() {
  if (!leader_state_ || !leader_state_->transfer || leader_state_->transfer->notified) {
    return;
  }
  const NodeId to = leader_state_->transfer->to;
  const Follower* target = find_follower(to);
  if (target->end_from(leader_state_->first) < leader_state_->last) {
    trace(TracePoint::transfer_waits, to.value(), target->match().value());
    return;
  }
  leader_state_->transfer->notified = true;
  send(to, CampaignNow{.ballot = state_.promised});
  step_down_if_removed();
}

void MultiPaxosCore::on(NodeId from, const CampaignNow& message) {
  const bool is_from_own_leader = role_ == Role::follower && from == leader_;
  if (!is_from_own_leader || !is_voter() || is_uncertain()) {
    trace(TracePoint::stale_message_ignored, from.value(), Ballot::of(message.ballot).round);
    return;
  }
  trace(TracePoint::campaign_by_transfer, round());
  prepare(true);
}

}  // namespace quorate::multipaxos
