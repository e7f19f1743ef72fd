#pragma once
// Time as values: instants of a node's monotonic clock, and durations. Nothing here reads a clock; `env/clock.h` does.

#include <chrono>
#include <cstdint>

namespace quorate {

using Duration = std::chrono::nanoseconds;

/// A node's monotonic clock. Instants of different nodes cannot be compared.
struct MonotonicClock {
  using rep = Duration::rep;
  using period = Duration::period;
  using duration = Duration;
  using time_point = std::chrono::time_point<MonotonicClock>;
  static constexpr bool is_steady = true;
};

using Instant = MonotonicClock::time_point;

/// Milliseconds since 1970 by the wall clock. It may jump, so safety must not depend on it.
struct WallTime {
  std::int64_t unix_ms = 0;
};

}  // namespace quorate
