#pragma once
// Decides when the expired keys of a range are deleted.
//
// Reads hide an expired key at once. To free its space, the leader scans the range (range_scanner.h) and proposes a
// Measured command that lists the expired keys. One command lists a limited number of them
// (store/range_measurement.cc). Pure functions.

#include <algorithm>
#include <chrono>
#include <cstdint>

#include "base/time.h"
#include "ranges/store/range_state.h"

namespace quorate::ranges {

/// The time of the scan that deletes expired keys; Instant::max() if no key expires. `not_before` limits the rate of
/// scans while keys expire continuously.
[[nodiscard]] inline Instant next_expiry_scan(const RangeState& state, Instant now, WallTime wall, Instant not_before) {
  if (state.next_expiry_s == 0) {
    return Instant::max();
  }
  constexpr std::int64_t kMaxWaitS = 86'400;
  const std::int64_t left_s = state.next_expiry_s - wall.unix_ms / 1000;
  const Duration left = left_s <= 0 ? Duration() : std::chrono::seconds(std::min(left_s + 1, kMaxWaitS));
  return std::max(now + left, not_before);
}

/// True if the scan result `measured` lists only some of the expired keys, so the next scan should follow soon.
[[nodiscard]] inline bool leaves_expired_keys(const Measured& measured, WallTime wall) {
  return measured.next_expiry_s != 0 && !measured.expired.empty() && measured.next_expiry_s <= wall.unix_ms / 1000;
}

}  // namespace quorate::ranges
