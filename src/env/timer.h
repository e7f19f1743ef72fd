#pragma once
// A one-shot timer that owns its registration with the event loop, so it never fires after its owner is destroyed.
// The loop must outlive an armed timer. Used on the loop only.

#include <cstdint>
#include <utility>

#include "base/callback.h"
#include "base/time.h"
#include "env/loop.h"

namespace quorate::env {

class Timer {
 public:
  /// The timer is no longer armed when `fired` runs. The callback may arm it again, or destroy it.
  Timer(Loop& loop, Callback<> fired) : loop_(loop), fired_(fired) {}
  ~Timer() { cancel(); }
  Timer(const Timer&) = delete;
  Timer& operator=(const Timer&) = delete;

  /// Fires at or after `deadline`, never inside this call. Replaces the previous deadline.
  void arm(Instant deadline) {
    cancel();
    deadline_ = deadline;
    id_ = loop_.arm(deadline, Callback<>::to<&Timer::on_fired>(this));
  }
  /// Like arm(), but never postpones an armed timer.
  void arm_no_later_than(Instant deadline) {
    if (!is_armed() || deadline < deadline_) {
      arm(deadline);
    }
  }
  void cancel() {
    if (is_armed()) {
      loop_.cancel(std::exchange(id_, 0));
    }
  }

  [[nodiscard]] bool is_armed() const { return id_ != 0; }
  /// The deadline of the last arm().
  [[nodiscard]] Instant deadline() const { return deadline_; }

 private:
  void on_fired(std::uint64_t) {
    id_ = 0;
    fired_();
  }

  Loop& loop_;
  const Callback<> fired_;
  TimerId id_ = 0;
  Instant deadline_;
};

}  // namespace quorate::env
