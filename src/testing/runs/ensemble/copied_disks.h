#pragma once
// An operator starts snapshots of running servers on test machines. The originals must not notice.
//
// Each function lets virtual time pass, and reports violations to the ensemble. No fault may be active: a copy cannot
// be told from a restart while the original is unreachable (docs/internals/decisions/copied-disks.md).

#include <vector>

#include "testing/runs/ensemble/ensemble.h"

namespace quorate::sim {

/// Waits until each server has a link to each other one. False if that takes longer than any fault lasts.
[[nodiscard]] bool wait_until_linked(Ensemble& ensemble);

/// The copy has the file of the originals. It must stop, also when it is started again while the original is down.
void start_clone(Ensemble& ensemble, SimHost& original);

/// The copies have a file of their own, with one server or all. They must serve, while the first original is down.
void start_test_system(Ensemble& ensemble, const std::vector<SimHost*>& originals);

}  // namespace quorate::sim
