#pragma once
// A run of a protocol without a log: proposers compete for keys that are written once. Nodes, network and faults are
// the same as in other runs.

#include "testing/runs/run.h"

namespace quorate::sim {

[[nodiscard]] RunResult run_cells(const RunSettings& settings);

}  // namespace quorate::sim
