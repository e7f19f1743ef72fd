#pragma once
// Checks the consensus cores of all ranges against the invariants of testing/sim that still hold when replicas are
// added and removed. It also checks RG-5: a replica's term never decreases, and it forgets no committed entry without
// reporting the loss. RG-5 holds across restarts, the replica's removal, and a replay of the split that created it.
// I-16 checks the same for its vote.
// Owned by the cluster.

#include <cstdint>
#include <deque>
#include <map>
#include <memory>
#include <string>
#include <tuple>
#include <vector>

#include "ranges/sim/recovery_check.h"
#include "testing/runs/run.h"
#include "testing/world/data_center.h"
#include "testing/world/invariants/invariant.h"
#include "testing/world/log_tracker.h"
#include "testing/world/observed_core.h"

namespace quorate::ranges::simulated {

class CoreChecks final : public sim::CoreObserver {
 public:
  CoreChecks(sim::DataCenter& center, const sim::RunSettings& settings);

  /// True if the node has ever run this replica.
  [[nodiscard]] bool has_run(const sim::ReplicaId& replica) const { return replicas_.contains(replica); }
  /// The commands in the replica's log after `applied`.
  [[nodiscard]] std::vector<Logged> commands_after(const sim::ReplicaId& replica, LogIndex applied) const;
  void on_process_ended(std::uint32_t node);

  void on_core_start(const sim::ReplicaId& replica, const consensus::PersistedState& state) override;
  void on_core_effect(const sim::ReplicaId& replica, const consensus::Effect& effect,
                      const consensus::Core& core) override;
  void on_core_durable(const sim::ReplicaId& replica, WriteSeq write_seq) override;

 private:
  /// The state that a replica must remember once this write is durable.
  struct Memory {
    WriteSeq write_seq;
    Term term;
    LogIndex committed;
  };
  struct Replica {
    Memory durable;
    std::deque<Memory> written;
    bool is_starting = false;
  };

  void check_start(const sim::ReplicaId& name, Replica& replica, const consensus::CoreStatus& status);
  void check(const sim::Invariant& invariant, const std::string& wrong);
  void log_event(const sim::ReplicaId& replica, const consensus::Effect& effect) const;

  sim::DataCenter& center_;
  const sim::RunSettings& settings_;
  sim::LogTracker logs_;
  std::vector<std::unique_ptr<sim::Invariant>> invariants_;
  std::map<sim::ReplicaId, Replica> replicas_;
  std::map<std::tuple<GroupId, LogIndex, Term>, Buffer> commands_;
};

}  // namespace quorate::ranges::simulated
