#pragma once
// The rules about one service: its majority and leader, members that do not run it or are behind, limits and alarms.
// A part of rules.h.

#include <string>
#include <vector>

#include "node/health/survey.h"

namespace quorate::health {

void judge_service(const Survey& survey, const ServiceState& service, std::vector<Finding>& findings);

/// For a service that some member runs, and that is not available.
[[nodiscard]] Finding explain_outage(const Survey& survey, const ServiceState& service);
/// Says what the failure of one more member would cause.
[[nodiscard]] std::string describe_reserve(const ServiceState& service);

}  // namespace quorate::health
