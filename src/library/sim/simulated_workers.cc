#include "library/sim/simulated_workers.h"

#include <utility>

namespace quorate::library::simulated {

SimulatedWorkers::SimulatedWorkers(sim::EventQueue& queue, sim::Random random, Runner runner)
    : queue_(queue), random_(random), runner_(std::move(runner)) {}

void SimulatedWorkers::end() {
  process_ = {};
  jobs_ = {};
}

void SimulatedWorkers::post(Worker worker, Job job) {
  if (process_.node == 0) {
    return;
  }
  std::deque<Job>& jobs = jobs_[std::to_underlying(worker)];
  jobs.push_back(std::move(job));
  if (jobs.size() == 1) {
    schedule(worker);
  }
}

void SimulatedWorkers::schedule(Worker worker) {
  Duration max = usual_delay;
  if (worker == Worker::loop) {
    max = std::chrono::microseconds(50);
  } else if (random_.chance(1, 50)) {
    max = rare_delay;
  }
  const Duration delay(static_cast<std::int64_t>(random_.between(0, static_cast<std::uint64_t>(max.count()))));
  queue_.schedule(std::max(queue_.now(), worker == Worker::apply ? stalled_until : Instant()) + delay, process_,
                  Callback<>::to<&SimulatedWorkers::run_next>(this, std::to_underlying(worker)));
}

void SimulatedWorkers::run_next(std::uint64_t number) {
  const auto worker = static_cast<Worker>(number);
  std::deque<Job>& jobs = jobs_[number];
  Job job = std::move(jobs.front());
  jobs.pop_front();
  if (!jobs.empty()) {
    schedule(worker);
  }
  runner_(worker, std::move(job));
}

}  // namespace quorate::library::simulated
