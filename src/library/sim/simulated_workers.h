#pragma once
// The threads of a group in virtual time. A job takes no time, but waits a random time for its turn.
//
// Owned by the server. It serves one process after the other.

#include <array>
#include <cstdint>
#include <deque>
#include <functional>

#include "library/service/workers.h"
#include "testing/world/event_queue.h"
#include "testing/world/random.h"

namespace quorate::library::simulated {

class SimulatedWorkers final : public Workers {
 public:
  /// Called in place of each job. It must run the job, and may then end the process.
  using Runner = std::function<void(Worker worker, Job job)>;

  SimulatedWorkers(sim::EventQueue& queue, sim::Random random, Runner runner);

  void begin(sim::Owner process) { process_ = process; }
  /// Drops the waiting jobs, and all that are posted until begin().
  void end();
  void post(Worker worker, Job job) override;

  Duration usual_delay = std::chrono::microseconds(200);  ///< at most; likewise the next
  Duration rare_delay{};                                  ///< for one job in 50. The loop is never slow

 private:
  void schedule(Worker worker);
  void run_next(std::uint64_t worker);

  sim::EventQueue& queue_;
  sim::Random random_;
  const Runner runner_;
  sim::Owner process_;
  std::array<std::deque<Job>, 4> jobs_;  ///< by lane. An event is scheduled for each lane that has some
};

}  // namespace quorate::library::simulated
