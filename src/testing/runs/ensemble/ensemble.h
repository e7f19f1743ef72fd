#pragma once
// The simulated hosts of a run with both services, and the operator's list of servers.
//
// The ensemble also injects faults: crashes, power losses, pauses, partitions and lost messages. Each heals
// automatically. Meanwhile unauthorized clients call every server (etcd/sim/unauthorized_clients.h).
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

  /// Injects faults and runs the unauthorized clients for `time` from now.
  void begin_faults(Duration time);
  /// The time until all active faults have healed.
  [[nodiscard]] Duration time_until_healed() const { return std::max(healed_at_, now()) - now(); }

  [[nodiscard]] SimHost& host(std::uint32_t index) { return *hosts_[index - 1]; }
  /// The hosts that satisfy `is`, such as &SimHost::is_member, excluding unused hosts.
  [[nodiscard]] std::vector<SimHost*> hosts(const std::function<bool(const SimHost&)>& is) const;
  /// A random host that satisfies `is`; null if there is none.
  [[nodiscard]] SimHost* any(const std::function<bool(const SimHost&)>& is);
  [[nodiscard]] SimHost& unused_host();
  /// A stopped test host with a snapshot of the original's disk. Faults, clients and hosts() ignore it.
  [[nodiscard]] SimHost& copy_of(const SimHost& original);
  /// The state of all servers, one per line.
  [[nodiscard]] std::string describe() const;
  /// Writes the number and the hash of all events into the result.
  void finalize_result();

  node::ServerList servers;       ///< the operator's zoo.cfg, which all servers read
  node::ServerList test_servers;  ///< the zoo.cfg of the test hosts, which run on copied disks
  std::string test_error;         ///< the last error with which a test host stopped itself

 private:
  [[nodiscard]] bool runs(Owner process) override { return host(process.node).runs(process.incarnation); }
  void inject_fault(std::uint64_t);
  void restart(std::uint64_t index);
  void heal_network(std::uint64_t);
  [[nodiscard]] Duration draw_time(Duration max);

  const SimHost::Shared shared_;
  const SimHost::Shared shared_by_copies_;
  std::vector<std::unique_ptr<SimHost>> hosts_;  ///< the cluster's hosts, then the hosts that run on copied disks
  UnauthorizedClients unauthorized_clients_;
  Instant faults_end_;
  Instant healed_at_;
};

}  // namespace quorate::sim
