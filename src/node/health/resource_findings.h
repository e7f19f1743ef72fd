#pragma once
// The findings for resources that are full or nearly full. Used by member_findings.cc. Pure functions.

#include <vector>

#include "node/health/report.h"

namespace quorate::health {

void evaluate_resources(const NodeReport& node, std::vector<Finding>& findings);

}  // namespace quorate::health
