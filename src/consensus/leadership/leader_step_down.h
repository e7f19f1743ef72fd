#pragma once
// Part of leader_based_core.h: what a leader does when a quorum, its own disk or a leadership transfer times out.

#include "consensus/leadership/leader_based_core.h"

namespace quorate::consensus {

/// Steps down and returns false if no quorum has acknowledged a heartbeat round for nearly an election timeout.
/// A partitioned leader thus responds to its waiting clients, and stops rejecting other candidates.
template <class Self, class Point, class Leadership>
bool LeaderBasedCore<Self, Point, Leadership>::check_quorum() {
  const bool has_responses = leader_state_->confirmed_round > leader_state_->confirmed_at_tick;
  leader_state_->confirmed_at_tick = leader_state_->confirmed_round;
  leader_state_->silent_ticks = has_responses ? 0 : leader_state_->silent_ticks + 1;
  const std::uint64_t limit = std::max<std::uint64_t>(heartbeats_per_election_timeout(config_) - 1, 1);
  if (!config_.check_quorum || leader_state_->silent_ticks < limit) {
    return true;
  }
  trace(Point::quorum_lost, self().round());
  self().become_follower(NodeId(), Self::Cause::no_quorum);
  reset_election_timer(LeaderContact::none);
  return false;
}

template <class Self, class Point, class Leadership>
NodeId LeaderBasedCore<Self, Point, Leadership>::most_up_to_date_voter() const {
  const auto worth = [this](const Follower& follower) {
    return std::pair(!links_.is_down(follower.node()) && self().counts(follower), follower.match());
  };
  const Follower* best = nullptr;
  for (const Follower& follower : leader_state_->followers) {
    if (membership().is_voter(follower.node()) && (best == nullptr || worth(follower) > worth(*best))) {
      best = &follower;
    }
  }
  return best == nullptr ? NodeId() : best->node();
}

/// Transfers leadership if a write of the leader stalls, and the others show that their disks work. They must
/// commit an entry that was appended after half an election timeout of the stall, and the stall must then last for the
/// other half. So no leader moves if all disks stall, even if the others stop a little later or resume a little
/// earlier. The transfer is safe even if the stalled write completes later.
template <class Self, class Point, class Leadership>
void LeaderBasedCore<Self, Point, Leadership>::transfer_if_disk_stalls() {
  if (!is_leader()) {
    return;
  }
  Leadership& state = *leader_state_;
  const WriteSeq oldest = state.own_writes.empty() ? WriteSeq() : state.own_writes.front().write_seq;
  if (std::exchange(state.oldest_write, oldest) != oldest || oldest == WriteSeq()) {
    state.disk_stall_ticks = 0;
    state.last_in_early_stall = LogIndex();
    return;
  }
  const std::uint64_t limit = heartbeats_per_election_timeout(config_);
  if (2 * state.disk_stall_ticks < limit) {
    ++state.disk_stall_ticks;
    state.last_in_early_stall = state.own_writes.back().last;
    return;
  }
  if (commit_ <= state.last_in_early_stall || ++state.disk_stall_ticks < limit) {
    return;
  }
  const NodeId successor = most_up_to_date_voter();
  if (!state.transfer && !successor.is_none() && self().can_transfer_leadership()) {
    trace(Point::own_disk_hangs, oldest.value());
    state.disk_stall_ticks = 0;
    self().begin_transfer(successor);
  }
}

template <class Self, class Point, class Leadership>
void LeaderBasedCore<Self, Point, Leadership>::on_transfer_tick() {
  if (leader_state_ && leader_state_->transfer && --leader_state_->transfer->ticks_left == 0) {
    trace(Point::transfer_given_up, leader_state_->transfer->to.value());
    leader_state_->transfer.reset();
    self().step_down_if_removed();
  }
}

}  // namespace quorate::consensus
