#pragma once
// Sets up the simulated cluster for one run of the library, and supervises its processes: a process or a group that has
// stopped for a simulated reason is started again. Any other stop is a violation.
//
// Checks LB-13: no group has a version that a member of the cluster cannot run, or above the one that they hold.
// Owned by the run.

#include <cstdint>
#include <deque>
#include <functional>
#include <set>
#include <span>
#include <string>
#include <vector>

#include "library/sim/plan.h"
#include "library/sim/server.h"
#include "library/sim/state_machine_checker.h"
#include "simulator/sim/cluster.h"
#include "simulator/sim/faults/fault_injector.h"

namespace quorate::library::simulated {

class Supervisor final : private sim::ClusterObserver {
 public:
  /// `directory` is an empty directory in the real file system. `print` may be empty. The references must outlive this
  /// object.
  Supervisor(const Plan& plan, std::deque<StateMachineChecker>& checkers, v1::Path directory, sim::Print print,
             sim::Random random, sim::RunResult& result);
  ~Supervisor() override { cluster_.remove_servers(); }

  /// Adds a stopped server with the next id. It must be among `members`.
  Server& add_server(std::span<const NodeId> members, bool is_initial_member);
  /// The names and present addresses of all servers.
  [[nodiscard]] std::vector<v1::Member> addresses() const;
  /// Starts all servers. Faults happen for `time` from now.
  void begin(Duration time);
  [[nodiscard]] bool has_faults() const { return !faults_.have_ended(); }
  [[nodiscard]] std::optional<std::uint64_t> lasting_choice() const { return faults_.lasting_choice(); }
  [[nodiscard]] std::optional<std::uint64_t> rollback_choice() const { return faults_.rollback_choice(); }
  /// Ends the process now, and starts a new one soon.
  void take_down(Server& server, bool loses_power);

  [[nodiscard]] sim::Cluster& cluster() { return cluster_; }
  [[nodiscard]] const Plan& plan() const { return plan_; }
  [[nodiscard]] StateMachineChecker& checker(v1::GroupNumber group = kGroup) const { return checkers_[group - 1]; }
  [[nodiscard]] const v1::Path& directory() const { return directory_; }

  /// Called before the objects of a process are destroyed.
  std::function<void(const Server&)> on_process_ends;
  bool is_after_recovery = false;
  std::uint32_t held_version = 0;    ///< v1::Options::max_version of each process that starts now
  std::set<v1::GroupNumber> groups;  ///< those that exist; each process opens them

 private:
  [[nodiscard]] bool has_spare_replicas() const override;
  [[nodiscard]] std::string describe(const sim::Server& member) const override;
  void on_tick(std::uint64_t);
  void skip_idle_time();
  void check_versions(const Server& host);
  void handle_stop(Server& server);

  const Plan& plan_;
  std::deque<StateMachineChecker>& checkers_;  ///< one for each group
  const v1::Path directory_;
  sim::Random random_;
  sim::Cluster cluster_;
  sim::FaultInjector faults_;
};

}  // namespace quorate::library::simulated
