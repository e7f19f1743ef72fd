#pragma once
// A product's part in a run: its service on each server, its clients, its operator's actions, and its checks.
//
// The constructor adds the product's service to Cluster::services. Functions that are marked as blocking run the
// simulation until they are done. Owned by the run.

#include <chrono>
#include <cstdint>
#include <optional>
#include <string>

#include "simulator/sim/cluster.h"
#include "simulator/sim/faults/lasting_fault.h"
#include "simulator/sim/faults/slow_network.h"

namespace quorate::sim {

class CoreChecks;

class Workload : public ClusterObserver {
 public:
  // ---- the phases of a run, in this order

  /// Called when the servers exist, before any event is scheduled.
  virtual void prepare() {}
  /// Called before the servers start.
  virtual void observe(CoreChecks& /*cores*/) {}
  /// Runs the clients for `time` from now.
  virtual void start(Duration time) = 0;
  /// Blocking: the product's own scenario. Called only in runs with OperatorKind::product.
  virtual void operate() {}
  /// Blocking. Called after the faults have ended, or after a violation. Requires progress, checks the history, and
  /// adds the clients' totals to the result.
  virtual void finish() = 0;
  /// Called after finish(), in runs with a lasting fault. See TryAccess.
  [[nodiscard]] virtual AccessResult try_access(Server& member, Access access, bool is_connected) = 0;
  /// Blocking. The last phase, for checks that need a cluster of their own. It cannot change the earlier phases.
  virtual void run_own_cluster() {}

  /// Takes the place of start() and finish() with RunSettings::has_slow_network. See StartWrite. A product that lacks
  /// it must exclude Fault::slow_network.
  virtual GroupId start_write(Server& /*member*/, const std::string& /*value*/, WriteDone /*done*/) { return {}; }

  // ---- for runs that skip time (time_skips.h). All are blocking, and make one attempt

  /// Writes the one value that has a long TTL. False if that fails, or the product has no TTLs.
  [[nodiscard]] virtual bool write_long_lived(Server& /*member*/, std::chrono::seconds /*ttl*/) { return false; }
  /// Whether that value exists; nullopt if the read fails.
  [[nodiscard]] virtual std::optional<bool> has_long_lived(Server& /*member*/) { return std::nullopt; }
  /// Called when its TTL has passed by the wall clocks. If the product counts time in another way, it skips the rest.
  /// Returns false if the value may still stay.
  [[nodiscard]] virtual bool outlast_long_lived() { return true; }

  // ---- for the operators that change the servers

  /// Blocking: probes the member as a real script would, and returns true if it serves.
  [[nodiscard]] virtual bool probe(Server& member) { return member.node().is_ready(); }
  /// False until the product has created its initial data. No server is replaced before that.
  [[nodiscard]] virtual bool has_data() const { return true; }
  /// True if the product's data can survive the permanent loss of any one server.
  [[nodiscard]] virtual bool can_lose_server() const { return true; }
  /// Called repeatedly until `leaving` is removed. Asks the cluster, through `member`, to move data away from it.
  virtual void drain(const Server& /*member*/, const Server& /*leaving*/) {}
  /// Called when `added`, which replaces the member `lost`, first reports that it is ready.
  virtual void check_replacement(const Server& /*added*/, NodeId /*lost*/) {}
};

}  // namespace quorate::sim
