#pragma once
// The cluster's time, which is the physical part of timestamps. The TTLs of locks and service safe points are measured
// by it, so it must advance like real time, even if a wall clock jumps or the next leader's clock is wrong.
//
// It is extrapolated from its last known value with the monotonic clock, and slews toward the wall clock by up to 1/32
// of the elapsed time. It jumps forward to the wall clock only if no value is trusted: after a start, or when the
// cluster was idle. Safety does not depend on this clock.

#include <algorithm>
#include <chrono>
#include <cstdint>

#include "base/time.h"

namespace quorate::ranges {

/// Converts to milliseconds, rounding up.
[[nodiscard]] constexpr std::uint64_t whole_ms(Duration time) {
  const std::chrono::milliseconds one(1);
  return time <= Duration() ? 0 : static_cast<std::uint64_t>((time - Duration(1)) / one) + 1;
}

/// The latest supported time, in the year 2200. A wall clock beyond it is ignored.
inline constexpr std::uint64_t kLastTimeMs = 7'258'118'400'000;

/// Converts milliseconds to a Duration. Clamps them to kLastTimeMs, so that the result cannot overflow.
[[nodiscard]] constexpr Duration duration_of_ms(std::uint64_t ms) {
  return std::chrono::milliseconds(static_cast<std::int64_t>(std::min(ms, kLastTimeMs)));
}

class ClusterClock {
 public:
  /// The cluster's time since the Unix epoch; at least one millisecond.
  [[nodiscard]] Duration time(Instant now, WallTime wall) const {
    const Duration elapsed = now - set_at_;
    const auto wall_ms = static_cast<std::uint64_t>(wall.unix_ms);
    const Duration by_wall = duration_of_ms(wall.unix_ms > 0 && wall_ms < kLastTimeMs ? wall_ms : 1);
    if (time_ == Duration()) {
      return by_wall;
    }
    const Duration time = std::max(by_wall, time_ + elapsed - elapsed / kSlew);
    return elapsed < trusted_for_ ? std::min(time, time_ + elapsed + elapsed / kSlew) : time;
  }

  /// Records that the cluster's time was `time` at the local instant `now`.
  void set(Duration time, Instant now, Duration trusted_for) {
    time_ = time;
    set_at_ = now;
    trusted_for_ = trusted_for;
  }

 private:
  static constexpr int kSlew = 32;

  Duration time_{};  ///< the cluster's time at `set_at_`; 0 if unknown
  Instant set_at_{};
  Duration trusted_for_{};
};

}  // namespace quorate::ranges
