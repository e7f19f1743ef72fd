#pragma once
// One run of the simulator: a cluster, clients and faults from one seed. In the safety phase everything may fail. Then
// all faults are healed, and the liveness phase has a time limit. Then every history is checked.
//
// Equal seeds and settings give identical runs. A violation ends the run at once.

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <string_view>

#include "etcd/sim/client.h"
#include "testing/runs/timeline.h"
#include "testing/sim/backup_reader.h"
#include "testing/sim/cluster.h"
#include "testing/sim/faults/faults.h"
#include "testing/sim/history.h"

namespace quorate::sim {

/// The start of a restored cluster: the backup, and the history until then.
struct Beginning {
  Backup backup;
  History history;  ///< history of its group
  Instant at;       ///< when the lost cluster ended
};

/// The services whose clients a run has.
enum class Services : std::uint8_t {
  etcd,
  znode,         ///< ZooKeeper's tree: znode_run.h
  both,          ///< with an operator who changes the servers: ensemble/ensemble_run.h
  ranges,        ///< a key space in ranges: ranges/sim/range_run.h
  transactions,  ///< transactions over ranges
};

struct RunResult;

struct RunSettings {
  std::uint64_t seed = 1;
  /// Another variant has other delays and operations, but keeps the settings and faults of the seed.
  std::uint64_t variant = 0;
  NodeSettings nodes;
  WorkloadSettings workload;
  std::uint32_t watchers = 3;
  Services services = Services::etcd;
  /// If set, run() calls this. So a program that does not use such a run is not linked with it.
  RunResult (*carry_out)(const RunSettings&) = nullptr;
  Duration safety_phase = std::chrono::milliseconds(2000);
  /// Time limit after healing: every node must take a write, and all replicas must become equal.
  Duration liveness_bound = std::chrono::seconds(4);
  std::optional<FaultSchedule> faults;         ///< if set, replaces the faults that the seed draws
  std::shared_ptr<const Beginning> beginning;  ///< null: an empty cluster
  const Scenario* scenario = nullptr;          ///< prints what happens; not owned
  /// Called for every fault that has happened. Put these events into `faults` to repeat them in another run.
  std::function<void(const FaultEvent&)> on_fault;
};

/// The default settings of a run with this protocol's cores.
[[nodiscard]] RunSettings default_settings(std::uint64_t seed, consensus::CoreFactory factory);

/// A change of role, and its reason.
struct RoleChange {
  consensus::Role from = consensus::Role::follower;
  consensus::Role to = consensus::Role::follower;
  std::string_view why;
  friend auto operator<=>(const RoleChange&, const RoleChange&) = default;
};

struct RunResult {
  std::string violation;  ///< empty: clean. Otherwise what was broken, with the id of the invariant or checker
  /// Names what found the violation: an invariant's ID such as "I-03", or a history checker.
  std::string checker;
  std::uint64_t trace_hash = 0;  ///< the hash of all events, and of the replicas and stores at the end
  std::uint64_t events = 0;
  std::uint64_t acknowledged = 0;
  std::uint64_t unknown = 0;
  std::uint64_t watch_events = 0;
  std::uint64_t leader_changes = 0;
  std::uint64_t crashes = 0;
  std::uint64_t power_losses = 0;
  bool was_restored = false;  ///< the cluster was lost at the end, and restored from its backup
  FaultCounts faults{};
  std::map<std::string_view, std::uint64_t> trace_points;  ///< trace events by name
  std::set<RoleChange> role_changes;                       ///< the changes that any replica made
  std::set<std::string_view> invariants;                   ///< IDs of the invariants that checked every step
};

[[nodiscard]] RunResult run(const RunSettings& settings);

}  // namespace quorate::sim
