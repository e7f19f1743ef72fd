#pragma once
// The state that a cluster must reach by itself after the last fault. Each function returns what is still missing, or
// an empty text. They only look: no replica wakes.

#include <string>

#include "ranges/sim/cluster.h"

namespace quorate::ranges::simulated {

/// Each range has a leader.
[[nodiscard]] std::string missing_leader(Cluster& cluster);

/// - Each range has all its voters, on servers that run and are not drained. No merge or move is under way.
/// - Its replicas are equal, repaired, and rest.
/// - Each directory has exactly the ranges' own descriptors, and placement has no steps.
/// - No server has a replica, a log or records that it does not need.
[[nodiscard]] std::string missing_convergence(Cluster& cluster);

}  // namespace quorate::ranges::simulated
