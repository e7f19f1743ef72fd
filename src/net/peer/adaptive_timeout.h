#pragma once
// The silence after which the peer of one link is suspected (docs/internals/decisions/adaptive-timeout.md). It is one
// heartbeat interval and three times the longest recent delay.
//
// Invariants:
// 1. It is at least a quarter of the silence limit and two and a half heartbeat intervals.
// 2. It is never above the silence limit, and equals it until the link has been measured for that long.
// A pure value inside a link.

#include "base/time.h"

namespace quorate::peer {

/// The longest of the recent durations. Each counts for at least one window, and for less than two.
class RecentMaximum {
 public:
  explicit RecentMaximum(Duration window) : window_(window) {}

  void add(Instant now, Duration value);
  /// Zero if no duration counts.
  [[nodiscard]] Duration at(Instant now) const;

 private:
  Duration window_;
  Instant began_;  ///< the start of the current window
  Duration current_{};
  Duration previous_{};
};

class AdaptiveTimeout {
 public:
  /// How long a delay and a wrong suspicion count, in silence limits.
  static constexpr int kDelayWindow = 30;
  static constexpr int kMistakeWindow = 600;

  /// `mistakes`: the silences after which a suspicion was wrong. All links of a node share them, because the next
  /// leader probably has the same kind of disk and machine.
  AdaptiveTimeout(Duration heartbeat_interval, Duration silence_limit, RecentMaximum& mistakes)
      : heartbeat_interval_(heartbeat_interval),
        silence_limit_(silence_limit),
        delays_(kDelayWindow * silence_limit),
        mistakes_(mistakes) {}

  void on_link_up(Instant now) { measured_at_ = now + silence_limit_; }
  /// A round trip, or the time by which a frame of the peer or a timer of this node was late.
  void on_delay(Instant now, Duration delay) { delays_.add(now, delay); }
  /// The suspected peer was heard again after `silence`.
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
