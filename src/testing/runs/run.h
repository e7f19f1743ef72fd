#pragma once
// One run of the simulator: a cluster, clients and faults from one seed. In the safety phase everything may fail. Then
// all faults are healed, and the liveness phase has a time limit. Then every history is checked.
//
// Equal seeds and settings give identical runs. A violation ends the run immediately.

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>

#include "etcd/sim/client.h"
#include "testing/runs/timeline.h"
#include "testing/sim/backup_reader.h"
#include "testing/sim/cluster.h"
#include "testing/sim/faults/fault_injector.h"
#include "testing/sim/history.h"
#include "testing/world/run_result.h"

namespace quorate::sim {

/// The starting point of a restored cluster: the backup, and the history up to the loss of the original cluster.
struct RestorePoint {
  Backup backup;
  History history;  ///< the history of the backed-up group
  Instant at;       ///< when the original cluster was lost
};

/// The services that a run exercises.
enum class Services : std::uint8_t {
  etcd,
  znode,         ///< ZooKeeper's tree: znode_run.h
  both,          ///< etcd and ZooKeeper, while an operator changes the servers: ensemble/ensemble_run.h
  ranges,        ///< a key space in ranges: ranges/sim/range_run.h
  transactions,  ///< transactions over ranges
  library,       ///< state machines of the library: library/sim/search.h
};

struct RunSettings {
  std::uint64_t seed = 1;
  /// Selects a variant of the run. Variants of one seed share its settings and faults, but have different delays and
  /// operations.
  std::uint64_t variant = 0;
  NodeSettings nodes;
  WorkloadSettings workload;
  std::uint32_t watchers = 3;
  Services services = Services::etcd;
  /// If set, run() delegates to this function, so that programs need not link the kinds of run that they do not use.
  RunResult (*carry_out)(const RunSettings&) = nullptr;
  Duration safety_phase = std::chrono::milliseconds(2000);
  /// Time limit after healing: every node must accept a write, and all replicas must converge.
  Duration liveness_bound = std::chrono::seconds(4);
  std::optional<FaultSchedule> faults;                ///< if set, replaces the faults that the seed draws
  std::shared_ptr<const RestorePoint> restore_point;  ///< null: start with an empty cluster
  const TimelinePrinter* scenario = nullptr;          ///< prints what happens; not owned
  /// Called for every fault that is injected. Put these events into `faults` to reproduce them in another run.
  std::function<void(const FaultEvent&)> on_fault;

  /// The function that prints the run's timeline; empty if the run prints nothing.
  [[nodiscard]] scenarios::SequenceDiagram::Print print() const {
    return scenario == nullptr ? nullptr : scenario->print;
  }
};

/// The default settings of a run with this protocol's cores.
[[nodiscard]] RunSettings default_settings(std::uint64_t seed, consensus::CoreFactory factory);

[[nodiscard]] RunResult run(const RunSettings& settings);

}  // namespace quorate::sim
