#pragma once
// Part of core.h: leadership transfer (thesis 3.10): the target catches up, then is told to campaign at once.

#include "consensus/prefix_log/core.h"

namespace quorate::consensus {

template <class Types>
void PrefixLogCore<Types>::handle(const TransferLeadership& input) {
  const NodeId to = lead_ && input.to.is_none() ? furthest_voter() : input.to;
  if (!lead_ || find_follower(to) == nullptr || !membership().is_voter(to)) {
    return;  // this node does not lead, or no other node can
  }
  begin_transfer(to);
}

template <class Types>
void PrefixLogCore<Types>::begin_transfer(NodeId to) {
  QUORATE_ASSERT(find_follower(to) != nullptr, "leadership is transferred to a follower", to);
  trace(Point::transfer_started, to.value());
  lead_->transfer = Transfer{.to = to, .ticks_left = heartbeats_per_election_timeout(config_)};
  try_transfer();
}

template <class Types>
void PrefixLogCore<Types>::retire_if_removed() {
  if (!is_voter() && memberships_.latest().id.index <= commit_) {
    become_follower(NodeId(), RoleCause::vote_lost);
  }
}

/// The leader takes no proposals during a transfer, so the target certainly catches up.
template <class Types>
void PrefixLogCore<Types>::try_transfer() {
  if (!lead_->transfer || lead_->transfer->told) {
    return;
  }
  const NodeId to = lead_->transfer->to;
  const Progress* target = find_follower(to);
  if (target->match() < log_.last_index()) {
    trace(Point::transfer_waits, to.value(), target->match().value());
    return;
  }
  lead_->transfer->told = true;
  send(to, TimeoutNow{.term = hard_.term});
  retire_if_removed();
}

template <class Types>
void PrefixLogCore<Types>::on(NodeId from, const TimeoutNow& message) {
  if (role_ != Role::follower || from != leader_ || !may_campaign() || uncertain_tail_ || repair_.is_damaged()) {
    trace(Point::stale_message_ignored, from.value(), message.term.value());
    return;
  }
  trace(Point::timeout_now_obeyed, hard_.term.value());
  self().become_candidate(true);
}

}  // namespace quorate::consensus
