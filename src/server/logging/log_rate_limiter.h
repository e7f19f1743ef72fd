#pragma once
// Limits the log lines per second for one kind of event, because clients can trigger any number of events.
//
// Owned by the code that logs the events; runs on the loop.

#include <cstdint>
#include <optional>
#include <utility>

#include "base/time.h"

namespace quorate::server {

class LogRateLimiter {
 public:
  explicit LogRateLimiter(std::uint32_t per_second) : per_second_(per_second) {}

  /// Returns nullopt if this line must be suppressed, else the number suppressed since the last admitted line.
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
