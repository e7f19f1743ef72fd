#pragma once
// Prints findings (node/health/finding.h). Pure.

#include <string>
#include <vector>

#include "node/health/finding.h"

namespace quorate {

using health::Finding;
using health::Urgency;

/// A numbered list with three lines for each finding.
[[nodiscard]] std::string describe_findings(const std::vector<Finding>& findings);
/// A JSON list.
[[nodiscard]] std::string findings_as_json(const std::vector<Finding>& findings);

}  // namespace quorate
