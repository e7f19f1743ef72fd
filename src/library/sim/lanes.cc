#include "library/sim/lanes.h"

#include <utility>

namespace quorate::library::simulated {

Lanes::Lanes(sim::EventQueue& queue, sim::Random random, Runner runner)
    : queue_(queue), random_(random), runner_(std::move(runner)) {}

void Lanes::end() {
  process_ = {};
  jobs_ = {};
}

void Lanes::post(Lane lane, Job job) {
  if (process_.node == 0) {
    return;
  }
  std::deque<Job>& jobs = jobs_[std::to_underlying(lane)];
  jobs.push_back(std::move(job));
  if (jobs.size() == 1) {
    schedule(lane);
  }
}

void Lanes::schedule(Lane lane) {
  const Duration most = lane == Lane::loop      ? std::chrono::microseconds(50)
                        : random_.chance(1, 50) ? rare_delay
                                                : usual_delay;
  const Duration delay(static_cast<std::int64_t>(random_.between(0, static_cast<std::uint64_t>(most.count()))));
  queue_.schedule(queue_.now() + delay, process_, Callback<>::to<&Lanes::run_next>(this, std::to_underlying(lane)));
}

void Lanes::run_next(std::uint64_t number) {
  const auto lane = static_cast<Lane>(number);
  std::deque<Job>& jobs = jobs_[number];
  Job job = std::move(jobs.front());
  jobs.pop_front();
  if (!jobs.empty()) {
    schedule(lane);
  }
  runner_(lane, std::move(job));
}

}  // namespace quorate::library::simulated
