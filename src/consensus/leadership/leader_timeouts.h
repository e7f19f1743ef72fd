#pragma once
// Part of leader_based_core.h: what a leader does when a quorum, its own disk or a transfer of leadership times out.

#include "consensus/leadership/leader_based_core.h"

namespace quorate::consensus {

/// A leader that is cut off steps down within one election time-out after the last round that a quorum answered.
/// Then its clients get an answer, and it stops refusing other candidates.
template <class Self, class Point, class Leadership>
bool LeaderBasedCore<Self, Point, Leadership>::check_quorum() {
  const bool answered = lead_->confirmed_round > lead_->confirmed_at_tick;
  lead_->confirmed_at_tick = lead_->confirmed_round;
  lead_->silent_ticks = answered ? 0 : lead_->silent_ticks + 1;
  const std::uint64_t limit = std::max<std::uint64_t>(heartbeats_per_election_timeout(config_) - 1, 1);
  if (!config_.check_quorum || lead_->silent_ticks < limit || QUORATE_INJECTED_BUG(leads_without_quorum)) {
    return true;
  }
  trace(Point::quorum_lost, self().round());
  self().become_follower(NodeId(), Self::Cause::no_quorum);
  expect_leader(LeaderSign::none);
  return false;
}

template <class Self, class Point, class Leadership>
NodeId LeaderBasedCore<Self, Point, Leadership>::furthest_voter() const {
  const auto worth = [this](const Follower& follower) {
    return std::pair(!links_.is_down(follower.node()) && self().counts(follower), follower.match());
  };
  const Follower* best = nullptr;
  for (const Follower& follower : lead_->followers) {
    if (membership().is_voter(follower.node()) && (best == nullptr || worth(follower) > worth(*best))) {
      best = &follower;
    }
  }
  return best == nullptr ? NodeId() : best->node();
}

/// If one write of the leader takes a whole election time-out, every client is delayed. So the leader transfers
/// leadership. It does no harm if the write completes later.
template <class Self, class Point, class Leadership>
void LeaderBasedCore<Self, Point, Leadership>::watch_own_disk() {
  if (!is_leader()) {
    return;
  }
  const WriteSeq oldest = lead_->own_writes.empty() ? WriteSeq() : lead_->own_writes.front().write_seq;
  const bool hangs = oldest != WriteSeq() && oldest == lead_->oldest_write;
  lead_->hanging_ticks = hangs ? lead_->hanging_ticks + 1 : 0;
  lead_->oldest_write = oldest;
  const NodeId successor = furthest_voter();
  const bool may_transfer_leadership = !lead_->transfer && !successor.is_none() && self().can_be_succeeded();
  if (lead_->hanging_ticks >= heartbeats_per_election_timeout(config_) && may_transfer_leadership) {
    trace(Point::own_disk_hangs, oldest.value());
    lead_->hanging_ticks = 0;
    self().begin_transfer(successor);
  }
}

template <class Self, class Point, class Leadership>
void LeaderBasedCore<Self, Point, Leadership>::on_transfer_tick() {
  if (lead_ && lead_->transfer && --lead_->transfer->ticks_left == 0) {
    trace(Point::transfer_given_up, lead_->transfer->to.value());
    lead_->transfer.reset();
    self().retire_if_removed();
  }
}

}  // namespace quorate::consensus
