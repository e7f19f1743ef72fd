#pragma once
// A simulated operator starts disk snapshots of running servers on test hosts. The originals must be unaffected.
//
// Each function advances virtual time, and reports violations to the ensemble. No fault may be active: a copy cannot be
// distinguished from a restart while the original is unreachable (docs/internals/decisions/copied-disks.md).

#include <vector>

#include "testing/runs/ensemble/ensemble.h"

namespace quorate::sim {

/// Waits until each server has a link to every other server. False if that takes longer than any fault lasts.
[[nodiscard]] bool wait_until_linked(Ensemble& ensemble);

/// Starts a copy with the originals' zoo.cfg. It must stop, even if it is restarted while the original is down.
void start_clone(Ensemble& ensemble, SimHost& original);

/// Starts copies with their own zoo.cfg, which lists one server or all. They must serve while the first original is
/// down.
void start_test_system(Ensemble& ensemble, const std::vector<SimHost*>& originals);

}  // namespace quorate::sim
