#pragma once
// A simulated operator copies the disks of running servers, and boots test hosts from the copies. The original servers
// must be unaffected.
//
// Each function advances virtual time, and reports violations to the ensemble. No fault may be active: a copy cannot be
// distinguished from a restart while the original is unreachable (docs/internals/decisions/copied-disks.md).

#include <vector>

#include "testing/runs/ensemble/ensemble.h"

namespace quorate::sim {

/// Waits until each server has a link to every other server. Returns false after a timeout that is longer than any
/// fault.
[[nodiscard]] bool wait_until_linked(Ensemble& ensemble);

/// Starts a clone of `original` with the same zoo.cfg. The clone must stop itself, even if it is restarted while the
/// original is down.
void start_clone(Ensemble& ensemble, SimHost& original);

/// Starts copies of `originals` with their own zoo.cfg, which lists either one server or all of them. The copies must
/// serve as a separate cluster while the first original is down.
void start_test_system(Ensemble& ensemble, const std::vector<SimHost*>& originals);

}  // namespace quorate::sim
