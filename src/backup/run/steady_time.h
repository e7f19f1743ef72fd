#pragma once
// Follows a wall clock, but believes a jump forward only after it has lasted for a while. Until then it advances with
// the monotonic clock. So a running process keeps its backups even if all wall clocks jump together. Value type.

#include <chrono>
#include <cstdint>
#include <optional>

#include "base/time.h"

namespace quorate::backup {

class SteadyTime {
 public:
  explicit SteadyTime(Duration probation) : probation_(probation) {}

  /// The Unix time, given that the wall clock shows `wall_ms`.
  [[nodiscard]] std::int64_t read(std::int64_t wall_ms, Instant now) {
    const std::int64_t monotonic_ms = now.time_since_epoch() / std::chrono::milliseconds(1);
    const bool has_jumped = offset_ms_ && wall_ms > monotonic_ms + *offset_ms_ + kDriftMs;
    if (has_jumped && !jumped_at_) {
      jumped_at_ = now;
    }
    if (!has_jumped || now - *jumped_at_ >= probation_) {
      offset_ms_ = wall_ms - monotonic_ms;
      jumped_at_.reset();
    }
    return monotonic_ms + *offset_ms_;
  }

 private:
  static constexpr std::int64_t kDriftMs = 60'000;

  Duration probation_;
  std::optional<std::int64_t> offset_ms_;
  std::optional<Instant> jumped_at_;
};

}  // namespace quorate::backup
