#pragma once
// `quorate dev break` and `heal`. They need no rights: a node that `quorate dev` has started cuts its own links and
// slows its own disk, as a file in the cluster's folder tells it (server/faults/fault_file.h).

#include <string>
#include <vector>

#include "dev/cluster.h"

namespace quorate::dev {

/// Waits until the fault is there, and prints what to watch. `fault`: "leader", "link" or "disk". Without `nodes` it
/// chooses one.
[[nodiscard]] Status break_nodes(const Cluster& cluster, const std::string& fault, std::vector<NodePlan> nodes);

/// Ends the faults of the running nodes, and prints them. Returns false if there was none.
[[nodiscard]] Result<bool> end_faults(const Cluster& cluster);

}  // namespace quorate::dev
