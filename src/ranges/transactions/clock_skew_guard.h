#pragma once
// Provides this node's wall clock, or the cluster's median if this clock is far ahead. Timestamps never go back, so one
// wrong clock must not push them into the future.
//
// The peer links measure the offsets of the other clocks. After this node's clock jumps, the offsets are briefly wrong.
// Until every link has measured again, the guard therefore uses the result from before the jump, advanced by the
// monotonic clock.
// A plain value type.

#include <algorithm>
#include <chrono>
#include <cstdint>
#include <optional>
#include <vector>

#include "base/time.h"

namespace quorate::ranges {

class ClockSkewGuard {
 public:
  static constexpr std::int64_t kToleranceMs = 10'000;

  /// `measured_within`: the maximum age of the clock offset measurement of a connected peer.
  ClockSkewGuard(Instant now, WallTime wall, Duration measured_within)
      : measured_within_(measured_within), own_ms_(wall.unix_ms - ms_of(now)), compare_at_(now) {}

  /// Samples this node's clocks; call it before each use of the guard. Returns true if compare() should be called now.
  [[nodiscard]] bool observe(Instant now, WallTime wall) {
    const std::int64_t own_ms = wall.unix_ms - ms_of(now);
    if (own_ms > own_ms_ + kToleranceMs || own_ms < own_ms_ - kToleranceMs) {
      compare_at_ = now + measured_within_;
    }
    own_ms_ = own_ms;
    return now >= compare_at_;
  }
  /// Recomputes the median clock. `offsets_ms` has each other node's wall clock minus this node's.
  void compare(Instant now, std::vector<std::int64_t> offsets_ms) {
    offsets_ms.push_back(0);
    std::ranges::sort(offsets_ms);
    medians_ = {own_ms_ + offsets_ms[(offsets_ms.size() - 1) / 2], own_ms_ + offsets_ms[offsets_ms.size() / 2]};
    compare_at_ = now + measured_within_ / 16;
  }

  [[nodiscard]] bool is_compared() const { return medians_.has_value(); }
  /// Returns `wall`, or the median of all clocks if `wall` is too far ahead of it. With an even number of clocks, the
  /// lower median is used.
  [[nodiscard]] WallTime time(Instant now, WallTime wall) const {
    return medians_ && own_ms_ > medians_->lower_ms + kToleranceMs ? WallTime{ms_of(now) + medians_->lower_ms} : wall;
  }
  /// How far `unix_ms` is ahead of the median of the nodes' clocks. Returns 0 if it is not ahead, or if the clocks have
  /// not been compared yet.
  [[nodiscard]] std::int64_t lead_ms(Instant now, std::int64_t unix_ms) const {
    return medians_ ? std::max<std::int64_t>(unix_ms - ms_of(now) - medians_->upper_ms, 0) : 0;
  }

 private:
  /// The lower and upper median of all nodes' wall clocks. Like `own_ms_`, each is stored as an offset from this node's
  /// monotonic clock.
  struct Medians {
    std::int64_t lower_ms = 0;
    std::int64_t upper_ms = 0;
  };
  [[nodiscard]] static std::int64_t ms_of(Instant now) { return (now - Instant()) / std::chrono::milliseconds(1); }

  Duration measured_within_;
  std::int64_t own_ms_;
  Instant compare_at_;
  std::optional<Medians> medians_;
};

}  // namespace quorate::ranges
