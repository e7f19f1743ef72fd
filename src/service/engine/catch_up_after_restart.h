#pragma once
// Decides whether this member may serve serializable reads, watches and Status from its local state.
//
// A restarted member replays its log, but the log does not record how much of it was committed. So at first its state
// may be older than the state that it served before the restart. Either of these ends the catch-up:
//   - The first linearizable read after the start. Its read index covers everything that was committed before, and so
//     everything that any member has ever served (Ongaro's thesis, 6.4).
//   - The first write of this incarnation that is applied here.
// The catch-up writes nothing to the log. The same rule holds for a member that joins or replaces another.
//
// Invariants:
//   1. Once the catch-up is done, it stays done: the applied index never decreases.
//   2. Local reads wait for the catch-up until `waits_until` at the latest. Later ones are refused immediately, so
//      that clients try another member.
// Owned by the group's service, on the loop.

#include <optional>

#include "base/time.h"

namespace quorate::service {

/// For this many election timeouts after startup, requests may wait for the node to catch up. That is long enough for a
/// starting cluster to elect a leader.
inline constexpr int kCatchUpTimeouts = 5;

class CatchUp {
 public:
  CatchUp(Instant now, Duration election_timeout)
      : limit_(kCatchUpTimeouts * election_timeout), waits_until_(now + limit_) {}

  [[nodiscard]] bool is_done() const { return is_done_; }
  /// Called when this member has applied up to a read index requested after the start, or a write made after the
  /// start.
  void finish() { is_done_ = true; }
  [[nodiscard]] Instant waits_until() const { return waits_until_; }
  /// True if the catch-up takes long. The time to open the store and to find a leader does not count.
  [[nodiscard]] bool is_overdue(Instant now) const { return !is_done_ && queried_at_ && now - *queried_at_ >= limit_; }

  /// Returns true only once, on the first call with a known leader. The caller must then request the linearizable read
  /// that ends the catch-up.
  [[nodiscard]] bool must_query(bool has_leader, Instant now) {
    if (!has_leader || queried_at_) {
      return false;
    }
    queried_at_ = now;
    return true;
  }

 private:
  const Duration limit_;
  const Instant waits_until_;
  bool is_done_ = false;
  std::optional<Instant> queried_at_;
};

}  // namespace quorate::service
