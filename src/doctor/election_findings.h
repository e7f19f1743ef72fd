#pragma once
// Finds the services that have had repeated elections, and names the causes that the members have recorded.
//
// Deliberate transfers do not count. It is not part of evaluation.h, because past elections must not fail
// `quorate status`: scripts wait for it to succeed. A pure function.

#include <vector>

#include "doctor/diagnosis/health_rules.h"

namespace quorate::doctor {

void evaluate_elections(const ClusterSummary& summary, std::vector<Finding>& findings);

}  // namespace quorate::doctor
