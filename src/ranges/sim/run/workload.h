#pragma once
// The part of ranges in a run, for a raw key space, a transactional one, or both: clients, and an operator's commands.
// After the faults the cluster must converge, and a backup must show every acknowledged write. ../README.md has the
// phases.
//
// The protocol must support quiescing.

#include "simulator/runs/run.h"

namespace quorate::ranges::simulated {

[[nodiscard]] sim::Product ranges_product();
/// Some runs of this product also have a raw key space.
[[nodiscard]] sim::Product transactions_product();

}  // namespace quorate::ranges::simulated
