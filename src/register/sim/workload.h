#pragma once
// The register's part in a run of a protocol without a log: proposers compete for keys that are written once.

#include "simulator/runs/run.h"

namespace quorate::sim {

[[nodiscard]] Product register_product();

}  // namespace quorate::sim
