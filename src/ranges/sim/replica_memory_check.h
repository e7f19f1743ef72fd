#pragma once
// Checks RG-5: a replica's term never decreases, and it forgets no committed entry without reporting the loss. RG-5
// holds across restarts, the replica's removal, and a replay of the split that created it. I-16 checks the same for its
// vote. In a printed run, this class also prints the ranges' role changes and messages.
// Owned by the range observer.

#include <cstdint>
#include <deque>
#include <map>
#include <string>
#include <tuple>
#include <vector>

#include "ranges/sim/recovery_check.h"
#include "simulator/runs/diagram_narrator.h"
#include "simulator/sim/core_checks.h"

namespace quorate::ranges::simulated {

class ReplicaMemoryCheck final : public sim::CoreObserver {
 public:
  /// `printer` is null if the run is not printed.
  ReplicaMemoryCheck(sim::Cluster& cluster, const sim::LogTracker& logs, const sim::RunPrinter* printer)
      : cluster_(cluster), logs_(logs), printer_(printer) {}

  /// True if the node has ever run this replica.
  [[nodiscard]] bool has_run(const sim::ReplicaId& replica) const { return replicas_.contains(replica); }
  /// The commands in the replica's log after `applied`.
  [[nodiscard]] std::vector<Logged> commands_after(const sim::ReplicaId& replica, LogIndex applied) const;

  void on_core_start(const sim::ReplicaId& replica, const consensus::CoreConfig& config,
                     const consensus::PersistedState& state) override;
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
  void log_event(const sim::ReplicaId& replica, const consensus::Effect& effect) const;

  sim::Cluster& cluster_;
  const sim::LogTracker& logs_;
  const sim::RunPrinter* const printer_;
  std::map<sim::ReplicaId, Replica> replicas_;
  std::map<std::tuple<GroupId, LogIndex, Term>, Buffer> commands_;
};

}  // namespace quorate::ranges::simulated
