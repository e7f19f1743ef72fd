#pragma once
// The way from the loop to the machine. All jobs of a loop iteration cross to its thread together, at the iteration's
// end.
//
// Invariant: jobs run in the order of add(), and never inside it. Owned by the group's service, on the loop.

#include <cstdint>
#include <utility>
#include <vector>

#include "env/loop.h"
#include "library/service/threads.h"

namespace quorate::library {

class MachineQueue {
 public:
  MachineQueue(env::Loop& loop, Threads& threads, bool applies_on_loop)
      : loop_(loop), threads_(threads), lane_(applies_on_loop ? Lane::loop : Lane::machine) {}

  /// The lane on which the machine runs.
  [[nodiscard]] Lane lane() const { return lane_; }

  void add(Job job) {
    if (jobs_.empty()) {
      loop_.defer(Callback<>::to<&MachineQueue::flush>(this));
    }
    jobs_.push_back(std::move(job));
  }

 private:
  void flush(std::uint64_t) {
    auto run_all = [jobs = std::exchange(jobs_, {})]() mutable {
      for (Job& job : jobs) {
        std::exchange(job, nullptr)();
      }
    };
    if (lane_ == Lane::loop) {
      run_all();
    } else {
      threads_.post(lane_, std::move(run_all));
    }
  }

  env::Loop& loop_;
  Threads& threads_;
  const Lane lane_;
  std::vector<Job> jobs_;
};

}  // namespace quorate::library
