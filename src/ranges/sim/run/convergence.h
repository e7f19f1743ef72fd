#pragma once
// The state that a cluster must converge to after the last fault. Each function returns what is still missing, or an
// empty text. They only observe, and wake no replica.

#include <string>

#include "ranges/sim/range_observer.h"

namespace quorate::ranges::simulated {

/// Checks that each range has a leader. Returns the problem, or an empty string.
[[nodiscard]] std::string missing_leader(RangeObserver& ranges);

/// Checks that the cluster has converged:
/// - Each range has all its voters, on servers that run and are not drained. No merge or move is in progress.
/// - Its replicas are equal, repaired and quiesced.
/// - Each range table matches the descriptors that the ranges store, and no placement change is in progress.
/// - No server has a replica, a log or records that it does not need.
[[nodiscard]] std::string missing_convergence(RangeObserver& ranges);

}  // namespace quorate::ranges::simulated
