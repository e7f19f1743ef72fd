#pragma once
// The adaptive timeout of one link: how long the peer may be silent before it is suspected of having failed
// (docs/internals/design/replication.md). It is one heartbeat interval plus three times the longest recent
// delay.
//
// Invariants:
// 1. It is at least a quarter of the silence limit, and at least 2.5 heartbeat intervals.
// 2. It never exceeds the silence limit, and equals it until the link has been up for one silence limit.
// A pure value, owned by a link.

#include "base/time.h"

namespace quorate::peer {

/// The maximum of the recent durations. A duration expires after one to two windows.
class RecentMaximum {
 public:
  explicit RecentMaximum(Duration window) : window_(window) {}

  void add(Instant now, Duration value);
  /// The maximum as of `now`; zero if all durations have expired.
  [[nodiscard]] Duration at(Instant now) const;

 private:
  Duration window_;
  Instant began_;  ///< the start of the current window
  Duration current_{};
  Duration previous_{};
};

class AdaptiveTimeout {
 public:
  /// How long measured delays and wrong suspicions are remembered (RecentMaximum's window), as multiples of
  /// `silence_limit`.
  static constexpr int kDelayWindow = 30;
  static constexpr int kMistakeWindow = 600;

  /// `mistakes` records how long a peer was silent each time it was wrongly suspected. All links of a node share this
  /// record, because the next leader probably has similar hardware.
  AdaptiveTimeout(Duration heartbeat_interval, Duration silence_limit, RecentMaximum& mistakes)
      : heartbeat_interval_(heartbeat_interval),
        silence_limit_(silence_limit),
        delays_(kDelayWindow * silence_limit),
        mistakes_(mistakes) {}

  void on_link_up(Instant now) { measured_at_ = now + silence_limit_; }
  /// Records a round-trip time, or how late a frame of the peer or a local timer was.
  void on_delay(Instant now, Duration delay) { delays_.add(now, delay); }
  /// Called when a suspected peer turns out to be alive. `silence` is how long it was silent.
  void on_wrong_suspicion(Instant now, Duration silence) { mistakes_.add(now, silence); }

  [[nodiscard]] Duration at(Instant now) const;

 private:
  Duration heartbeat_interval_;
  Duration silence_limit_;
  Instant measured_at_ = Instant::max();
  RecentMaximum delays_;
  RecentMaximum& mistakes_;
};

}  // namespace quorate::peer
