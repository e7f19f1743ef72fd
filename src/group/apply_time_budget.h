#pragma once
// The time that all ranges of a node may spend applying entries in one loop iteration.
//
// Invariants:
// 1. Waiting ranges resume in FIFO order.
// 2. At least one of them resumes in each iteration.
// Owned by the host, on the node's loop.

#include <cstddef>
#include <cstdint>

#include "base/callback.h"
#include "base/fifo.h"
#include "base/ids.h"
#include "base/time.h"
#include "env/clock.h"
#include "env/loop.h"
#include "env/timer.h"

namespace quorate::group {

class ApplyTimeBudget {
 public:
  ApplyTimeBudget(Duration time, env::Clock& clock, env::Loop& loop)
      : time_(time), clock_(clock), timer_(loop, Callback<>::to<&ApplyTimeBudget::on_next_iteration>(this)) {}

  /// True if the time budget is spent. It is refilled only after it has run out and made a range wait, not in every
  /// loop iteration. A light load thus needs no refill timer, at the cost of an occasional delay of one iteration.
  [[nodiscard]] bool is_used_up() const { return spent_ >= time_; }
  void spend(Duration took) { spent_ += took; }

  /// Calls `resume` in a later loop iteration, when budget is available. A group must not be queued twice.
  void wait(GroupId group, Callback<> resume) {
    waiting_.push_back({group, resume});
    arm();
  }
  void cancel(GroupId group) {
    waiting_.erase_if([group](const Waiting& one) { return one.group == group; });
  }

 private:
  struct Waiting {
    GroupId group;
    Callback<> resume;
  };

  void arm() {
    if (!timer_.is_armed() && !waiting_.empty()) {
      timer_.arm(clock_.now());
    }
  }
  void on_next_iteration(std::uint64_t) {
    spent_ = {};
    for (std::size_t left = waiting_.size(); left > 0 && !waiting_.empty() && !is_used_up(); --left) {
      const Callback<> resume = waiting_.front().resume;
      waiting_.pop_front();
      resume();
    }
    arm();
  }

  const Duration time_;
  env::Clock& clock_;
  Duration spent_{};
  Fifo<Waiting> waiting_;
  env::Timer timer_;
};

}  // namespace quorate::group
