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
//   2. Requests wait for the catch-up until `waits_until` at the latest. Later requests are refused immediately, so
//      that clients try another member.
// Owned by the group's service, on the loop.

#include "base/time.h"

namespace quorate::service {

/// For this many election timeouts after startup, requests may wait for the node to catch up. That is long enough for a
/// starting cluster to elect a leader.
inline constexpr int kCatchUpTimeouts = 5;

class CatchUp {
 public:
  explicit CatchUp(Instant waits_until) : waits_until_(waits_until) {}

  [[nodiscard]] bool is_done() const { return is_done_; }
  /// Called when this member has applied up to a read index requested after the start, or a write made after the
  /// start.
  void finish() { is_done_ = true; }
  [[nodiscard]] Instant waits_until() const { return waits_until_; }

  /// Returns true only once, on the first call with a known leader. The caller must then request the linearizable read
  /// that ends the catch-up.
  [[nodiscard]] bool must_query(bool has_leader) {
    const bool asks = has_leader && !has_requested_;
    has_requested_ = has_requested_ || asks;
    return asks;
  }

 private:
  const Instant waits_until_;
  bool is_done_ = false;
  bool has_requested_ = false;
};

}  // namespace quorate::service
