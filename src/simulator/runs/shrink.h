#pragma once
// Minimizes a failing run, as long as it still fails in the same way: fewer faults, groups, clients and watchers, and a
// shorter run.
//
// The list of faults is reduced by delta debugging (Zeller and Hildebrandt 2002, ddmin). Numbers are reduced towards
// their minimum. Both repeat until nothing can be removed. Removing a client changes the whole run, so a failure that
// depends on timing may disappear. Therefore each smaller run is tried in a few variants.
// Invariants:
//   1. The result fails.
//   2. No single fault, group, client or watcher can be removed from the result, unless `fails` gave up.
// Deterministic, provided that `fails` is.

#include <functional>

#include "simulator/runs/run.h"

namespace quorate::sim {

/// Returns true if the candidate run fails in the same way as the original one. It may always return false once its
/// time budget is used up, which ends the search.
using Fails = std::function<bool(const RunSettings&)>;

/// Returns a minimized version of `failing`, which must fail and must have an explicit fault schedule.
[[nodiscard]] RunSettings shrink(const RunSettings& failing, const Fails& fails);

}  // namespace quorate::sim
