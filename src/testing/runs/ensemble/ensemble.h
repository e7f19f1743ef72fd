#pragma once
// The machines of a run with both services, and the operator's list of servers.
//
// The ensemble also injects faults: crashes, power losses, pauses, partitions and lost messages. Each heals by itself.
// Meanwhile clients without rights call every server (etcd/sim/intruders.h).
// Owned by the run.

#include <algorithm>
#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "etcd/sim/intruders.h"
#include "testing/runs/ensemble/machine.h"
#include "testing/runs/run.h"
#include "testing/world/data_center.h"

namespace quorate::sim {

class Ensemble final : public DataCenter {
 public:
  static constexpr std::uint32_t kMachines = 7;
  static constexpr std::uint32_t kTestMachines = 7;

  Ensemble(const RunSettings& settings, Random random, RunResult& result);

  /// Faults and intrusions happen from now on, for `time`.
  void begin_faults(Duration time);
  /// Until the faults that have begun are over.
  [[nodiscard]] Duration time_until_healed() const { return std::max(healed_at_, now()) - now(); }

  [[nodiscard]] Machine& machine(std::uint32_t index) { return *machines_[index - 1]; }
  /// The machines for which `is` holds, such as &Machine::is_member. Unused ones are left out.
  [[nodiscard]] std::vector<Machine*> machines(const std::function<bool(const Machine&)>& is) const;
  /// A random machine for which `is` holds; null if there is none.
  [[nodiscard]] Machine* any(const std::function<bool(const Machine&)>& is);
  [[nodiscard]] Machine& unused_machine();
  /// A stopped test machine with a snapshot of the original's disk. Faults, clients and machines() leave it out.
  [[nodiscard]] Machine& copy_of(const Machine& original);
  /// The state of all servers, a line each.
  [[nodiscard]] std::string describe() const;
  /// Writes the number and the hash of all events into the result.
  void sum_up();

  node::ServerList servers;       ///< the operator's file, which all servers read
  node::ServerList test_servers;  ///< the file of the test machines
  std::string test_error;         ///< why a test machine has last stopped itself

 private:
  [[nodiscard]] bool runs(Owner process) override { return machine(process.node).runs(process.incarnation); }
  void inject_fault(std::uint64_t);
  void restart(std::uint64_t index);
  void heal_network(std::uint64_t);
  [[nodiscard]] Duration draw_time(Duration most);

  const Machine::Shared shared_;
  const Machine::Shared shared_by_copies_;
  std::vector<std::unique_ptr<Machine>> machines_;  ///< test machines come last
  Intruders intruders_;
  Instant faults_end_;
  Instant healed_at_;
};

}  // namespace quorate::sim
