#pragma once
// Bounds the lines that events of one kind write to the log, because clients can cause as many events as they like.
//
// Owned by the writer of the lines, on the loop.

#include <cstdint>
#include <optional>
#include <utility>

#include "base/time.h"

namespace quorate::server {

class LogRateLimiter {
 public:
  explicit LogRateLimiter(std::uint32_t per_second) : per_second_(per_second) {}

  /// None: leave this line out. Otherwise the number of lines that were left out since the last one.
  [[nodiscard]] std::optional<std::uint64_t> admit(Instant now) {
    if (!second_began_ || now - *second_began_ >= std::chrono::seconds(1)) {
      second_began_ = now;
      lines_ = 0;
    }
    if (lines_ >= per_second_) {
      ++suppressed_;
      return std::nullopt;
    }
    ++lines_;
    return std::exchange(suppressed_, 0);
  }

 private:
  std::uint32_t per_second_;
  std::optional<Instant> second_began_;
  std::uint32_t lines_ = 0;  ///< lines written in this second
  std::uint64_t suppressed_ = 0;
};

}  // namespace quorate::server
