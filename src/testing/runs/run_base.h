#pragma once
// The common part of runs with and without a log: the cluster and its faults, invariants that check every step, the
// timeline, a check that virtual time advances, and the result.
//
// The first violation ends the run. Owned by sim::run().

#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "testing/runs/run.h"
#include "testing/sim/history.h"
#include "testing/sim/invariants/state_machine_safety.h"
#include "testing/world/invariants/invariant.h"
#include "testing/world/log_tracker.h"
#include "testing/world/membership_tracker.h"

namespace quorate::sim {

class RunBase : public ReplicaObserver, public TraceSink, public FaultInjector::Listener {
 public:
  explicit RunBase(const RunSettings& settings);

  // ---- calls from the cluster
  void on_events(std::uint32_t node, GroupId group, std::int64_t revision,
                 std::span<const etcd::store::Event> events) override;
  void on_replaced(std::uint32_t node, GroupId group, std::int64_t revision) override;
  void on_role(std::uint32_t node, GroupId group, const consensus::RoleChanged& change) override;
  void on_core_start(const ReplicaId& replica, const consensus::PersistedState& state) override;
  void on_core_receive(const ReplicaId& replica, const consensus::Receive& receive) override;
  void on_core_effect(const ReplicaId& replica, const consensus::Effect& effect, const consensus::Core& core) override;
  void on_core_chosen(const ReplicaId& replica, const consensus::Chosen& chosen, const consensus::Core& core) override;
  void on_core_durable(const ReplicaId& replica, WriteSeq write_seq) override;
  void on_node_stopped(std::uint32_t node, const Error& reason) override;
  void trace(const TraceEvent& event) override { ++result_.trace_points[event.name]; }

  // ---- calls from the fault injector
  void on_process_ended(std::uint32_t node) override;
  void on_start_failed(std::uint32_t node, const Error& reason) override;
  void on_fault(Fault fault, std::uint32_t node) override;
  void on_fault_event(const FaultEvent& event) override;
  void on_backup(Result<Backup> backup) override;
  [[nodiscard]] std::uint32_t current_leader() const override;

 protected:
  /// Notifies the clients that the outcomes of their requests to `node`, whose process has ended, are unknown.
  virtual void notify_clients_of_end(std::uint32_t node) = 0;
  /// Called after every event.
  virtual void after_step() {}

  void log_event(const std::string& what);
  /// Fails the run; only the first violation is recorded. If `checker` is empty, the checker's name is taken from
  /// `violation`: the text before the first colon.
  void fail_run(std::string violation, std::string_view checker = {});
  void check(const Invariant& invariant, const std::string& wrong);
  void start_nodes();
  /// Starts the periodic checks of all replicas.
  void schedule_replica_checks();
  /// Heals all faults, which starts the liveness phase.
  void heal();
  /// Runs one event. Fails the run if virtual time stops advancing, as when a timer keeps firing without delay.
  bool step(Instant until);
  /// Runs until `until`. Returns false on a violation.
  bool run_until(Instant until);
  /// Runs until `done` returns true or the time reaches `until`. Returns false on a timeout or a violation.
  bool run_until(Instant until, const std::function<bool()>& done);
  /// Call before retrying a rejected request. A rejection may be immediate, so without this pause no time would pass.
  void pause_before_retry();
  void finalize_result();

  RunSettings settings_;
  Random random_;
  RunResult result_;
  std::map<GroupId, History> histories_;
  std::map<GroupId, std::uint32_t> leaders_;
  std::optional<Timeline> timeline_;
  std::optional<Backup> backup_;  ///< the last backup that was taken
  bool healed_ = false;
  std::uint64_t events_at_once_ = 0;  ///< the number of events since virtual time last advanced
  LogTracker logs_;
  MembershipTracker memberships_;
  std::vector<std::unique_ptr<Invariant>> invariants_;
  StateMachineSafety* state_machine_safety_ = nullptr;  ///< one of invariants_, if the protocol has a log
  Cluster cluster_;
  FaultInjector faults_;
  Hasher states_;  ///< the hash of the stores at the end, if the run compares them

 private:
  void check_replicas(std::uint64_t);
  /// Calls `visit(name, host)` for each live replica.
  template <class Visit>
  void for_each_replica(const Visit& visit);
};

}  // namespace quorate::sim
