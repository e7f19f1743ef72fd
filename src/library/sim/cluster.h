#pragma once
// The simulated servers of one test run of the library. This class injects their faults and checks their consensus
// cores.
//
// It also acts as the supervisor: a process or a group that has stopped for a simulated reason is started again. Any
// other stop is a violation.
// Owned by the run.

#include <cstdint>
#include <functional>
#include <span>
#include <string>

#include "library/sim/core_checks.h"
#include "library/sim/plan.h"
#include "library/sim/server.h"
#include "library/sim/state_machine_checker.h"
#include "testing/world/fleet.h"
#include "testing/world/fleet_faults.h"

namespace quorate::library::simulated {

class Cluster final : public sim::FleetOf<Server> {
 public:
  /// `directory` is an empty directory in the real file system. The references must outlive this object.
  Cluster(const Plan& plan, StateMachineChecker& checker, v1::Path directory, Print print, sim::Random random,
          sim::RunResult& result);
  ~Cluster() override { servers_.clear(); }  // the servers use `core_checks_`, so destroy them first

  /// Adds a stopped server with the next id. It must be among `members`.
  Server& add_server(std::span<const NodeId> members, bool is_initial_member);
  /// Starts all servers. Faults happen for `time` from now.
  void begin(Duration time);
  [[nodiscard]] bool has_faults() const { return !faults_.have_ended(); }
  /// Ends the process now, and starts a new one soon.
  void take_down(Server& server, bool loses_power);
  void on_delicate_step(const Server& server) { faults_.on_change(server); }

  [[nodiscard]] bool has_spare_replicas() const override;
  /// Describes the state of all servers, one line each.
  [[nodiscard]] std::string describe() const;

  [[nodiscard]] const Plan& plan() const { return plan_; }
  [[nodiscard]] StateMachineChecker& checker() const { return checker_; }
  [[nodiscard]] CoreChecks& core_checks() { return core_checks_; }
  [[nodiscard]] const v1::Path& directory() const { return directory_; }

  std::function<void(const Server&)> on_process_ended;

 private:
  void on_ended(sim::Server& server) override { core_checks_.on_process_ended(server.number()); }
  void on_tick(std::uint64_t);
  void handle_stop(Server& server, const std::string& reason);

  const Plan& plan_;
  StateMachineChecker& checker_;
  const v1::Path directory_;
  CoreChecks core_checks_;
  sim::FleetFaults faults_;
};

}  // namespace quorate::library::simulated
