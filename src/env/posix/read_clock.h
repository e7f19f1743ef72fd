#pragma once
// The clocks of POSIX, for the event loop and its watchdog.

#include <ctime>

#include "base/time.h"

namespace quorate::posix {

[[nodiscard]] inline Duration read_clock(clockid_t clock) {
  timespec at{};
  ::clock_gettime(clock, &at);
  return std::chrono::seconds(at.tv_sec) + Duration(at.tv_nsec);
}

[[nodiscard]] inline Instant monotonic_now() { return Instant(read_clock(CLOCK_MONOTONIC)); }

}  // namespace quorate::posix
