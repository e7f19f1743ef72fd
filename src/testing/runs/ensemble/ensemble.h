#pragma once
// The machines of a run with both services, and the operator's list of servers.
//
// The ensemble also injects faults: crashes, power losses, pauses, partitions and lost messages. Each heals by itself.
// Meanwhile clients without rights call every server (etcd/sim/unauthorized_clients.h).
// Owned by the run.

#include <algorithm>
#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "etcd/sim/unauthorized_clients.h"
#include "testing/runs/ensemble/sim_host.h"
#include "testing/runs/run.h"
#include "testing/world/data_center.h"

namespace quorate::sim {

class Ensemble final : public DataCenter {
 public:
  static constexpr std::uint32_t kHosts = 7;
  static constexpr std::uint32_t kTestHosts = 7;

  Ensemble(const RunSettings& settings, Random random, RunResult& result);

  /// Faults and intrusions happen from now on, for `time`.
  void begin_faults(Duration time);
  /// Until the faults that have begun are over.
  [[nodiscard]] Duration time_until_healed() const { return std::max(healed_at_, now()) - now(); }

  [[nodiscard]] SimHost& host(std::uint32_t index) { return *hosts_[index - 1]; }
  /// The machines for which `is` holds, such as &SimHost::is_member. Unused ones are left out.
  [[nodiscard]] std::vector<SimHost*> hosts(const std::function<bool(const SimHost&)>& is) const;
  /// A random machine for which `is` holds; null if there is none.
  [[nodiscard]] SimHost* any(const std::function<bool(const SimHost&)>& is);
  [[nodiscard]] SimHost& unused_host();
  /// A stopped test machine with a snapshot of the original's disk. Faults, clients and hosts() leave it out.
  [[nodiscard]] SimHost& copy_of(const SimHost& original);
  /// The state of all servers, a line each.
  [[nodiscard]] std::string describe() const;
  /// Writes the number and the hash of all events into the result.
  void finalize_result();

  node::ServerList servers;       ///< the operator's file, which all servers read
  node::ServerList test_servers;  ///< the file of the test machines
  std::string test_error;         ///< why a test machine has last stopped itself

 private:
  [[nodiscard]] bool runs(Owner process) override { return host(process.node).runs(process.incarnation); }
  void inject_fault(std::uint64_t);
  void restart(std::uint64_t index);
  void heal_network(std::uint64_t);
  [[nodiscard]] Duration draw_time(Duration max);

  const SimHost::Shared shared_;
  const SimHost::Shared shared_by_copies_;
  std::vector<std::unique_ptr<SimHost>> hosts_;  ///< test machines come last
  UnauthorizedClients unauthorized_clients_;
  Instant faults_end_;
  Instant healed_at_;
};

}  // namespace quorate::sim
