#pragma once
// Limits the bytes per second of snapshots, so that disks and links have room for urgent work.
//
// All snapshots that a node sends share one limiter. Owned by the host, on the node's loop; reads no clock.

#include <algorithm>
#include <cstdint>

#include "base/time.h"

namespace quorate::group {

class RateLimiter {
 public:
  /// A `bytes_per_second` of 0 means no limit.
  explicit RateLimiter(std::uint64_t bytes_per_second) : bytes_per_second_(bytes_per_second) {}

  /// The time at which the next bytes may be sent: `now` or later.
  [[nodiscard]] Instant due(Instant now) const { return std::max(now, free_); }
  /// Counts `bytes` as sent.
  void take(std::uint64_t bytes, Instant now) {
    if (bytes_per_second_ != 0) {
      const double seconds = static_cast<double>(bytes) / static_cast<double>(bytes_per_second_);
      free_ = due(now) + Duration(static_cast<Duration::rep>(seconds * 1e9));
    }
  }

 private:
  std::uint64_t bytes_per_second_;
  Instant free_{};
};

}  // namespace quorate::group
