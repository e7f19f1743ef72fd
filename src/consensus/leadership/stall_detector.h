#pragma once
// Watches the entries on their way between two replicas. It says when to send a probe, and when to give up on the peer.
//
// Time alone proves nothing, because one large entry may need many seconds on a slow link. But a slow link is not
// interrupted. A stream that stalls at each large packet, as with a wrong MTU, is: each new connection delivers a few
// urgent messages, and no entries.
// A value inside a core.

#include <algorithm>
#include <cstdint>

namespace quorate::consensus {

class StallDetector {
 public:
  /// Entries have arrived.
  void on_progress() { *this = {}; }
  /// Call it with every regular heartbeat.
  void on_tick(bool has_in_flight) { ticks_ = has_in_flight ? std::min(ticks_ + 1, kTicksPerProbe) : 0; }
  /// The transfer was interrupted, for example by a reconnection.
  void on_interrupted() { interruptions_ = std::min(interruptions_ + 1, kMaxInterruptions); }

  /// True if a probe is due. The next one is then due after as many heartbeats without progress.
  [[nodiscard]] bool take_probe() {
    const bool is_due = ticks_ == kTicksPerProbe;
    ticks_ = is_due ? 0 : ticks_;
    return is_due;
  }
  /// True if the link seems unable to carry entries.
  [[nodiscard]] bool is_blocked() const { return interruptions_ == kMaxInterruptions; }
  [[nodiscard]] std::uint64_t hash() const { return ticks_ << 8 | interruptions_; }

 private:
  static constexpr std::uint32_t kTicksPerProbe = 2;
  static constexpr std::uint32_t kMaxInterruptions = 3;

  std::uint32_t ticks_ = 0;
  std::uint32_t interruptions_ = 0;
};

}  // namespace quorate::consensus
