#pragma once
// Decides when the expired keys of a range are deleted.
//
// Reads hide an expired key at once. To free its space, the leader scans the range (range_scanner.h) and proposes a
// Measured command that lists the expired keys. One command lists a limited number of them
// (store/range_measurement.cc). Pure functions.

#include <algorithm>
#include <chrono>
#include <cstdint>
#include <optional>
#include <variant>

#include "base/time.h"
#include "env/clock.h"
#include "ranges/store/range_state.h"
#include "ranges/store/request.h"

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

/// The time for the header of a write, chosen so that no key expires early. Returns nullopt if there is no such time:
/// the write must then wait until more clocks are known or agree.
[[nodiscard]] inline std::optional<WallTime> command_time(const Operation& write, const env::MajorityTime& now) {
  constexpr std::int64_t kMaxDisagreementMs = 5000;
  const auto* const put = std::get_if<Put>(&write);
  const auto* const swap = std::get_if<CompareAndSwap>(&write);
  const auto* const measured = std::get_if<Measured>(&write);
  const auto has_ttl = [](const Pair& pair) { return pair.ttl_s != 0; };
  const bool starts_ttl =
      (put != nullptr && std::ranges::any_of(put->pairs, has_ttl)) || (swap != nullptr && has_ttl(swap->pair));
  const bool expires = swap != nullptr || (measured != nullptr && !measured->expired.empty());
  const bool lacks_time = (starts_ttl || expires) && !now.has_majority;
  const auto do_clocks_disagree = [&] {
    return starts_ttl && expires && now.latest.unix_ms - now.earliest.unix_ms > kMaxDisagreementMs;
  };
  if (lacks_time || do_clocks_disagree()) {
    return std::nullopt;
  }
  return expires ? now.earliest : now.latest;
}

}  // namespace quorate::ranges
