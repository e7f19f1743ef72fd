#pragma once
// `quorate dev break` and `heal`. They need no privileges: a node started by `quorate dev` partitions itself and delays
// its own disk writes, as instructed by a file in the cluster's directory (server/faults/fault_file.h).

#include <string>
#include <vector>

#include "dev/cluster.h"

namespace quorate::dev {

/// Injects the fault, waits until it takes effect, and suggests commands that show it. `fault`: "leader", "link" or
/// "disk". If `nodes` is empty, picks a node.
[[nodiscard]] Status break_nodes(const Cluster& cluster, const std::string& fault, std::vector<NodePlan> nodes);

/// Clears and prints the faults of the running nodes. Returns false if there were none.
[[nodiscard]] Result<bool> end_faults(const Cluster& cluster);

}  // namespace quorate::dev
