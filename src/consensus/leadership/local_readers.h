#pragma once
// Part of leader_based_core.h: the leader delays entries and commit notifications only where no client can notice it
// (docs/internals/design/replication.md). A follower reports in each heartbeat response whether it has readers.
//
// Invariant: a follower with readers gets each entry when it is appended, and each commit index when it is reached.

#include "consensus/leadership/leader_based_core.h"

namespace quorate::consensus {

/// A group counts as nearly idle while LeaderState::recent_commits is at most this value. Delaying entries or commit
/// notifications would save little in such a group.
inline constexpr std::uint64_t kMaxCommitsWhenQuiet = 8;

/// When clients begin to read locally on a follower, the follower tells the leader at once, in an unsolicited heartbeat
/// response. The response carries round 0, so it cannot confirm any read.
template <class Self, class Point, class Leadership>
void LeaderBasedCore<Self, Point, Leadership>::handle(const LocalReaders& input) {
  has_readers_ = input.any;
  if (has_readers_ && !is_leader() && !leader_.is_none()) {
    self().respond_to_heartbeat(leader_, /*round=*/0, /*regular=*/false);
  }
}

template <class Self, class Point, class Leadership>
void LeaderBasedCore<Self, Point, Leadership>::note_readers(Follower& follower, bool has_readers) {
  const bool had_readers = std::exchange(follower.has_readers, has_readers);
  if (has_readers && !had_readers) {
    send_deferred();
    self().send_notices(LogIndex());
  }
}

/// Counts a commit in `recent_commits`. The count decays with each heartbeat, and is capped so that the group is
/// considered nearly idle three heartbeats after its load ends, however high the load was.
template <class Self, class Point, class Leadership>
void LeaderBasedCore<Self, Point, Leadership>::count_commit() {
  if (config_.notifies_readers) {
    leader_state_->recent_commits = std::min(leader_state_->recent_commits + 1, 4 * kMaxCommitsWhenQuiet);
  }
}

/// True if delaying a commit notification could affect clients that read from `follower`. In a nearly idle group this
/// holds for every follower, because such a client may connect before the leader's next message.
template <class Self, class Point, class Leadership>
bool LeaderBasedCore<Self, Point, Leadership>::is_delay_visible(const Follower& follower) const {
  if (!config_.notifies_readers || config_.may_quiesce) {
    return false;
  }
  return follower.has_readers || leader_state_->recent_commits <= kMaxCommitsWhenQuiet;
}

}  // namespace quorate::consensus
