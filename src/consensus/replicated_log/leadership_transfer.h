#pragma once
// Part of core.h: leadership transfer (thesis 3.10): the target catches up, then is told to campaign at once.

#include "consensus/replicated_log/core.h"

namespace quorate::consensus {

template <class Types>
void ReplicatedLogCore<Types>::handle(const TransferLeadership& input) {
  const NodeId to = leader_state_ && input.to.is_none() ? most_up_to_date_voter() : input.to;
  if (!leader_state_ || find_follower(to) == nullptr || !membership().is_voter(to)) {
    return;  // this node is not the leader, or there is no valid target
  }
  begin_transfer(to);
}

template <class Types>
void ReplicatedLogCore<Types>::begin_transfer(NodeId to) {
  QUORATE_ASSERT(find_follower(to) != nullptr, "leadership is transferred to a follower", to);
  trace(Point::transfer_started, to.value());
  leader_state_->transfer = Transfer{.to = to, .ticks_left = heartbeats_per_election_timeout(config_)};
  try_transfer();
}

template <class Types>
void ReplicatedLogCore<Types>::step_down_if_removed() {
  if (!is_voter() && memberships_.latest().id.index <= commit_) {
    become_follower(NodeId(), RoleCause::no_longer_voter);
  }
}

/// Sends TimeoutNow to the transfer's target once it has the whole log. It can catch up, because the leader accepts no
/// proposals during a transfer.
template <class Types>
void ReplicatedLogCore<Types>::try_transfer() {
  if (!leader_state_->transfer || leader_state_->transfer->notified) {
    return;
  }
  const NodeId to = leader_state_->transfer->to;
  const Progress* target = find_follower(to);
  if (target->match() < log_.last_index()) {
    trace(Point::transfer_waits, to.value(), target->match().value());
    return;
  }
  leader_state_->transfer->notified = true;
  send(to, TimeoutNow{.term = hard_.term});
  step_down_if_removed();
}

template <class Types>
void ReplicatedLogCore<Types>::on(NodeId from, const TimeoutNow& message) {
  const bool is_from_own_leader = role_ == Role::follower && from == leader_;
  const bool may_lack_entries = uncertain_tail_ || repair_.is_damaged();
  if (!is_from_own_leader || !may_campaign() || may_lack_entries) {
    trace(Point::stale_message_ignored, from.value(), message.term.value());
    return;
  }
  trace(Point::timeout_now_obeyed, hard_.term.value());
  self().become_candidate(true);
}

}  // namespace quorate::consensus
