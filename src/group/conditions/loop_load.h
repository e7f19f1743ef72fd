#pragma once
// Tells a node that is busy from one that is slow. A node measures its round trips and log writes on its loop, so they
// include the loop's own work, such as a flood of large requests. A starved process is late too, but gets little CPU.
//
// A plain value type.

#include <algorithm>
#include <optional>
#include <utility>

#include "base/time.h"
#include "env/loop.h"

namespace quorate::group {

class LoopLoad {
 public:
  /// Ends a period. `times` is nullopt if they are unknown.
  void measure(Instant now, const std::optional<env::CpuTimes>& times) {
    const Duration period = now - std::exchange(measured_at_, now);
    is_busy_ = times && times_ && 2 * (times->loop - times_->loop) > period;
    const bool is_at_limit = times && times_ && times->process - times_->process > kPartOfLimit * times->cores * period;
    periods_since_limit_ = is_at_limit ? 0 : std::min(periods_since_limit_ + 1, kLimitMemory);
    times_ = times;
  }
  /// True if the loop has run for more than half of the last period.
  [[nodiscard]] bool is_busy() const { return is_busy_; }
  /// True if the process has lately used all the CPU that it may. All its times then include waits for CPU.
  [[nodiscard]] bool lacks_cpu() const { return periods_since_limit_ < kLimitMemory; }
  /// The cores that the process may use.
  [[nodiscard]] double cores() const { return times_ ? times_->cores : 1; }

 private:
  static constexpr double kPartOfLimit = 0.9;
  static constexpr int kLimitMemory = 3;  ///< periods; a wait may end after the period in which it began

  Instant measured_at_;
  std::optional<env::CpuTimes> times_;
  bool is_busy_ = false;
  int periods_since_limit_ = kLimitMemory;
};

}  // namespace quorate::group
