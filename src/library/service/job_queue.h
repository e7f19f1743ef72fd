#pragma once
// Passes jobs from the loop to the state machine's worker. All jobs of a loop iteration are posted as one batch, at the
// end of the iteration.
//
// Invariant: jobs run in the order of add(), and never inside it. Owned by the group's service, on the loop.

#include <cstdint>
#include <utility>
#include <vector>

#include "env/loop.h"
#include "library/service/workers.h"

namespace quorate::library {

class JobQueue {
 public:
  JobQueue(env::Loop& loop, Workers& workers, bool applies_on_loop)
      : loop_(loop), workers_(workers), worker_(applies_on_loop ? Worker::loop : Worker::apply) {}

  /// The worker on which the state machine runs.
  [[nodiscard]] Worker worker() const { return worker_; }

  void add(Job job) {
    if (jobs_.empty()) {
      loop_.defer(Callback<>::to<&JobQueue::flush>(this));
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
    if (worker_ == Worker::loop) {
      run_all();
    } else {
      workers_.post(worker_, std::move(run_all));
    }
  }

  env::Loop& loop_;
  Workers& workers_;
  const Worker worker_;
  std::vector<Job> jobs_;
};

}  // namespace quorate::library
