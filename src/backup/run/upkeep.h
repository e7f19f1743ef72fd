#pragma once
// The upkeep of a repository: applies the retention, and checks that what remains can be restored. Blocking.

#include <string>

#include "backup/pruning.h"
#include "backup/run/source_cluster.h"

namespace quorate::backup {

struct Upkeep {
  Pruned pruned{};
  Status retention{};  ///< the failure in `pruned`, or a wrong clock
  Status window{};     ///< why some of the retention period cannot be restored
  bool is_current_damaged = false;
};

/// The retention of the settings, for this command's own backups. `current` is its latest one, or empty.
[[nodiscard]] Retention own_retention(const SourceCluster& cluster, const std::string& current);

/// A backup is old only if the cluster's clock, the local clock and `third_clock_ms` all say so.
[[nodiscard]] Upkeep do_upkeep(SourceCluster& cluster, Catalog catalog, const std::string& current,
                               std::int64_t third_clock_ms);

}  // namespace quorate::backup
