#pragma once
// Estimates of the loop time that requests take. The admission shares the loop by them (admission.h).

#include <chrono>
#include <cstdint>

#include "base/time.h"

namespace quorate::admission {

// Loop times on the machine of docs/operating/hardware.md. Only their order of magnitude matters.
inline constexpr Duration kCostOfEvent = std::chrono::microseconds(3);
inline constexpr Duration kCostOfRead = std::chrono::microseconds(8);
inline constexpr Duration kCostOfWrite = std::chrono::microseconds(12);
inline constexpr Duration kCostOfScan = std::chrono::microseconds(40);
/// The most that a scan takes of its window. A long scan runs in slices, so it does not keep other scans waiting.
inline constexpr Duration kMaxScanCharge = std::chrono::milliseconds(2);

struct Effort {
  std::uint64_t written_bytes = 0;
  std::uint64_t read_bytes = 0;
  std::uint64_t work = 0;  ///< as Cost::work
};
[[nodiscard]] constexpr Duration cost_of(Effort effort) {
  return std::chrono::nanoseconds(
      static_cast<std::int64_t>(3 * effort.written_bytes + effort.read_bytes + 30 * effort.work));
}

}  // namespace quorate::admission
