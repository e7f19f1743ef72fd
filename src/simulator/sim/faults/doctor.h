#pragma once
// `quorate doctor` for the simulated operator, with a part of I-24: the disk that it names is the newest of those that
// responded. The check compares what the cores have written, not what the nodes report.

#include <vector>

#include "node/health/finding.h"
#include "simulator/sim/cluster.h"

namespace quorate::sim {

/// The findings for the reports of all running members. Requires Cluster::check_cores().
[[nodiscard]] std::vector<health::Finding> run_doctor(Cluster& cluster);

}  // namespace quorate::sim
