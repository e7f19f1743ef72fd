#pragma once
// Simulates a group's worker threads in virtual time. A job takes no time, but starts after a random delay.
//
// Owned by the server. It is reused by the server's successive processes.

#include <array>
#include <cstdint>
#include <deque>
#include <functional>

#include "library/service/workers.h"
#include "simulator/world/event_queue.h"
#include "simulator/world/random.h"

namespace quorate::library::simulated {

class SimulatedWorkers final : public Workers {
 public:
  /// A wrapper around each job. It must run the job, and may then terminate the simulated process.
  using Runner = std::function<void(Worker worker, Job job)>;

  SimulatedWorkers(sim::EventQueue& queue, sim::Random random, Runner runner);

  void begin(sim::Owner process) { process_ = process; }
  /// Drops the waiting jobs. New jobs are dropped too, until begin() is called again.
  void end();
  void post(Worker worker, Job job) override;

  Duration usual_delay = std::chrono::microseconds(200);  ///< upper bound of the usual delay
  Duration rare_delay{};    ///< upper bound of the delay for one job in 50; not used for jobs that run on the loop
  Instant stalled_until{};  ///< no job of the state machines is scheduled before then

 private:
  void schedule(Worker worker);
  void run_next(std::uint64_t worker);

  sim::EventQueue& queue_;
  sim::Random random_;
  const Runner runner_;
  sim::Owner process_;
  std::array<std::deque<Job>, 5> jobs_;  ///< by worker; each non-empty queue has a scheduled event
};

}  // namespace quorate::library::simulated
