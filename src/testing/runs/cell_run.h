#pragma once
// A run of a protocol without a log: registers of keys that are written once, and proposers that compete. Nodes,
// network and faults are those of every run.

#include "testing/runs/run.h"

namespace quorate::sim {

[[nodiscard]] RunResult run_cells(const RunSettings& settings);

}  // namespace quorate::sim
