#pragma once
// Tells a node that is busy from one that is slow. A node measures its round trips and log writes on its loop, so they
// include the loop's own work, such as a flood of large requests. A starved process is late too, but gets little CPU.
//
// A plain value type.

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
    times_ = times;
  }
  /// True if the loop has run for more than half of the last period.
  [[nodiscard]] bool is_busy() const { return is_busy_; }

 private:
  Instant measured_at_;
  std::optional<env::CpuTimes> times_;
  bool is_busy_ = false;
};

}  // namespace quorate::group
