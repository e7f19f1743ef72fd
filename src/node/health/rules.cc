#include "node/health/rules.h"

#include <algorithm>

#include "node/health/member_rules.h"
#include "node/health/service_rules.h"

namespace quorate::health {

std::vector<Finding> judge(const Survey& survey) {
  std::vector<Finding> findings;
  for (const ServiceState& service : survey.services()) {
    judge_service(survey, service, findings);
  }
  judge_members(survey, findings);
  sort_by_urgency(findings);
  return findings;
}

std::vector<ServiceCheck> check_services(const NodeReport& report) {
  const Survey survey({report});
  std::vector<ServiceCheck> checks;
  for (const ServiceState& service : survey.services()) {
    if (service.report->is_hosted) {
      checks.push_back({service.report->name,
                        service.is_available() ? service.report->not_ready : explain_outage(survey, service).headline});
    }
  }
  return checks;
}

}  // namespace quorate::health
