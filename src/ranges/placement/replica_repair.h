#pragma once
// Gives each range the right number of voters on nodes that are neither dead nor draining. This repairs ranges and
// drains nodes. It also completes or undoes a move that has left learners behind.
//
// Invariants:
//   1. A majority of the new voters is up.
//   2. A drain never lowers the number of replicas below the target. It waits for another node instead.

#include "ranges/placement/projected_cluster.h"

namespace quorate::ranges::placement {

/// Plans repairs, starting with the ranges most at risk. Returns false if some ranges must wait because of the limits
/// on moves.
[[nodiscard]] bool repair(ProjectedCluster& layout);

}  // namespace quorate::ranges::placement
