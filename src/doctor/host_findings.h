#pragma once
// Finds a machine whose failure would cost a service its quorum, because several voters share it.
//
// Only the operator's labels count, so a local test cluster has no such finding. It is not part of evaluation.h,
// because a cluster on one machine must still pass `quorate status`. A pure function.

#include <vector>

#include "doctor/diagnosis/health_rules.h"

namespace quorate::doctor {

void evaluate_hosts(const ClusterSummary& summary, std::vector<Finding>& findings);

}  // namespace quorate::doctor
