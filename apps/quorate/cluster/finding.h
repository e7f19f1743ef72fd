#pragma once
// Formats findings (node/health/finding.h). No I/O.

#include <string>
#include <vector>

#include "node/health/finding.h"

namespace quorate {

using health::Finding;
using health::Urgency;

/// Formats the findings as a numbered list, with three lines for each.
[[nodiscard]] std::string describe_findings(const std::vector<Finding>& findings);
/// Formats the findings as a JSON array.
[[nodiscard]] std::string findings_as_json(const std::vector<Finding>& findings);

}  // namespace quorate
