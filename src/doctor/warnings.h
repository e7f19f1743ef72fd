#pragma once
// Finds settings and metrics that predict problems. They do not make a cluster unhealthy. A pure function, and a part
// of diagnosis.h.

#include <vector>

#include "doctor/diagnosis/health_rules.h"
#include "doctor/observations.h"

namespace quorate::doctor {

[[nodiscard]] std::vector<Finding> find_warnings(const ClusterObservations& observed,
                                                 const health::ClusterSummary& summary);

}  // namespace quorate::doctor
