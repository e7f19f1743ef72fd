#pragma once
// Part of leader_based_core.h: the leader batches the appends to followers that it does not need for a commit quorum
// (docs/internals/design/replication.md). A follower is *spare* if the last commit was reached without its
// acknowledgement.
//
// Invariants: 1. entries are deferred only while the notice timer runs, and are sent no later than when it fires.
//             2. deferred entries are sent before the next heartbeat or commit notification.
//             3. nothing is deferred for a follower with a waiting client or with local readers (local_readers.h).

#include "consensus/leadership/leader_based_core.h"

namespace quorate::consensus {

/// The maximum number of payload bytes that are held back for a batch. Batching saves syncs and messages, but above
/// this size their cost is small compared with that of the bytes themselves.
inline constexpr std::size_t kMaxDeferredBytes = 64U << 10;
/// Appends are deferred only up to this many uncommitted entries. Above it the disks or CPUs are busy, so batches form
/// without an added delay.
inline constexpr std::uint64_t kMaxUncommittedToDefer = 8;

template <class Self, class Point, class Leadership>
void LeaderBasedCore<Self, Point, Leadership>::replicate_new(LogIndex first, std::span<const Proposal> commands) {
  const bool is_enabled = config_.defers_appends && !config_.may_quiesce;
  const auto has_few_uncommitted = [&] {
    return first.previous().value() + commands.size() <= commit_.value() + kMaxUncommittedToDefer;
  };
  bool may_defer = is_enabled && !commands.empty() && !leader_state_->notice_for.is_none() && has_few_uncommitted();
  for (std::size_t i = 0; may_defer && i < commands.size(); ++i) {
    leader_state_->deferred_bytes += commands[i].payload.size();
    may_defer = leader_state_->deferred_bytes <= kMaxDeferredBytes;
  }
  if (!may_defer) {
    leader_state_->deferred_bytes = 0;
  }
  for (Follower& follower : leader_state_->followers) {
    const bool keeps_up = follower.has_deferred || follower.next() == first;
    // The quorum does not need a spare follower, so only its own clients could notice a delay.
    const bool can_wait = follower.is_spare && keeps_up && !follower.has_waiting_client();
    if (may_defer && can_wait && !is_delay_visible(follower)) {
      trace(Point::append_deferred, follower.node().value(), first.value());
      follower.has_deferred = true;
    } else {
      self().replicate_to(follower);
    }
  }
}

/// Marks the followers that have not acknowledged the newly committed `index` as spare: the commit did not need them,
/// so appends to them may be deferred. This is recomputed at each commit, so a spare follower that overtakes another
/// follower swaps roles with it.
template <class Self, class Point, class Leadership>
void LeaderBasedCore<Self, Point, Leadership>::find_spare_followers(LogIndex index) {
  if (config_.defers_appends) {
    for (Follower& follower : leader_state_->followers) {
      follower.is_spare = follower.match() < index;
    }
  }
}

template <class Self, class Point, class Leadership>
void LeaderBasedCore<Self, Point, Leadership>::send_deferred() {
  leader_state_->deferred_bytes = 0;
  for (Follower& follower : leader_state_->followers) {
    if (follower.has_deferred) {
      self().replicate_to(follower);
    }
  }
}

template <class Self, class Point, class Leadership>
void LeaderBasedCore<Self, Point, Leadership>::stop_deferring() {
  if (leader_state_) {
    find_spare_followers(LogIndex());
    send_deferred();
  }
}

}  // namespace quorate::consensus
