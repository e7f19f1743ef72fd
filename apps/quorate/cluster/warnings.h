#pragma once
// Finds settings and metrics that predict problems. They do not make a cluster unhealthy. A pure function, and a part
// of diagnosis.h.

#include <vector>

#include "cluster/finding.h"
#include "cluster/observations.h"
#include "node/health/cluster_summary.h"

namespace quorate {

[[nodiscard]] std::vector<Finding> find_warnings(const ClusterObservations& observed,
                                                 const health::ClusterSummary& summary);

}  // namespace quorate
