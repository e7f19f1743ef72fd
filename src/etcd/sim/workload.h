#pragma once
// etcd's part in a run: clients and watchers, in some runs unauthorized clients too, and the checks of their history.
//
// After the faults every server must accept a write, all replicas must converge, and leases that are not renewed must
// expire. If a backup was taken, a second cluster is restored from it, and must continue the history.

#include <cstdint>

#include "etcd/sim/backup/backup_reader.h"
#include "etcd/sim/history.h"
#include "simulator/runs/run.h"

namespace quorate::sim {

[[nodiscard]] Product etcd_product();
/// The settings of a run of etcd alone.
[[nodiscard]] RunSettings etcd_settings(std::uint64_t seed, consensus::CoreFactory factory,
                                        std::optional<OperatorKind> operator_kind = {});

/// The starting point of a restored cluster: the backup, and the history up to the loss of the original cluster.
struct RestorePoint {
  Backup backup;
  History history;  ///< the history of the backed-up group
  Instant at;       ///< when the original cluster was lost
};

/// A short run without faults, on a new cluster that is restored from the backup of a run with these settings.
[[nodiscard]] RunResult run_restored(RunSettings settings, const RestorePoint& restore_point);

}  // namespace quorate::sim
