#pragma once
// The machines of a run with both services, their network, the operator's list of servers, and virtual time.
//
// The ensemble also injects faults: crashes, power losses, pauses, partitions and lost messages. Each heals by itself.
// Meanwhile clients without rights call every server (etcd/sim/intruders.h).
// Owned by the run.

#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "base/hash.h"
#include "etcd/sim/intruders.h"
#include "testing/runs/ensemble/machine.h"
#include "testing/runs/run.h"

namespace quorate::sim {

class Ensemble final : private TraceSink {
 public:
  static constexpr std::uint32_t kMachines = 7;

  /// Records faults, trace points and the first violation in `result`. `settings` and `result` must outlive the
  /// ensemble.
  Ensemble(const RunSettings& settings, Random random, RunResult& result);

  /// Carries out events until `done` holds, a violation is found or `time` has passed. True if `done` holds.
  bool run_until(Duration time, const std::function<bool()>& done);
  void run_for(Duration time) {
    run_until(time, [] { return false; });
  }
  /// Faults and intrusions happen from now on, for `time`.
  void begin_faults(Duration time);
  void schedule(Duration delay, Callback<> action) { queue_.schedule(now() + delay, Owner{}, action); }

  void tell(const std::string& what) const;
  /// The first violation ends the run.
  void fail(const std::string& violation);
  [[nodiscard]] bool has_failed() const { return !result_.violation.empty(); }

  [[nodiscard]] Machine& machine(std::uint32_t index) { return *machines_[index - 1]; }
  /// The machines for which `is` holds, such as &Machine::is_member. Unused ones are left out.
  [[nodiscard]] std::vector<Machine*> machines(const std::function<bool(const Machine&)>& is) const;
  /// A random machine for which `is` holds; null if there is none.
  [[nodiscard]] Machine* any(const std::function<bool(const Machine&)>& is);
  [[nodiscard]] Machine& unused_machine();
  /// The state of all servers, a line each.
  [[nodiscard]] std::string describe() const;
  [[nodiscard]] Instant now() const { return queue_.now(); }
  [[nodiscard]] Duration election_timeout() const { return settings_.nodes.core.election_timeout; }
  /// Writes the number and the hash of all events into the result.
  void sum_up();

  node::ServerList servers;  ///< the operator's file, which all servers read

 private:
  void trace(const TraceEvent& event) override { ++result_.trace_points[event.name]; }
  void carry_out(const Event& event);
  void inject_fault(std::uint64_t);
  void restart(std::uint64_t index);
  void heal_network(std::uint64_t);
  [[nodiscard]] Duration draw_time(Duration most);

  const RunSettings& settings_;
  Random random_;
  RunResult& result_;
  EventQueue queue_;
  Network network_;
  const Machine::Shared shared_;
  std::vector<std::unique_ptr<Machine>> machines_;
  std::vector<Instant> paused_until_;  ///< by index
  Intruders intruders_;
  Instant faults_end_;
  Hasher hasher_;
};

}  // namespace quorate::sim
