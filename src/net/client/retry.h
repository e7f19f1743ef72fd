#pragma once
// When a command repeats a call that is safe to repeat. It retries only after ErrorCode::busy. No I/O.

#include <algorithm>
#include <chrono>
#include <optional>
#include <utility>

#include "base/result.h"

namespace quorate::client {

/// Converts the failure of a call. Any failure may be temporary or limited to one member, except for missing rights.
[[nodiscard]] inline std::unexpected<Error> busy_unless_denied(const Error& error) {
  return fail(error.lacks_rights() ? error.code : ErrorCode::busy, error.text);
}

/// Exponential backoff. The timeout starts at the first failure, because one attempt may take long.
class RetrySchedule {
 public:
  using Time = std::chrono::steady_clock::time_point;

  explicit RetrySchedule(std::chrono::milliseconds timeout) : timeout_(timeout) {}

  /// The pause after an attempt that has failed at `now`. None if the command should give up.
  [[nodiscard]] std::optional<std::chrono::milliseconds> pause_after_failure(Time now) {
    deadline_ = deadline_.value_or(now + timeout_);
    if (now >= *deadline_) {
      return std::nullopt;
    }
    return std::exchange(pause_, std::min(2 * pause_, kMaxPause));
  }

 private:
  static constexpr std::chrono::milliseconds kMaxPause{250};

  std::chrono::milliseconds timeout_;
  std::chrono::milliseconds pause_{10};
  std::optional<Time> deadline_;
};

}  // namespace quorate::client
