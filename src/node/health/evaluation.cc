#include "node/health/evaluation.h"

#include <algorithm>

#include "node/health/member_findings.h"
#include "node/health/service_findings.h"

namespace quorate::health {

std::vector<Finding> evaluate(const ClusterSummary& summary) {
  std::vector<Finding> findings;
  for (const ServiceSummary& service : summary.services()) {
    evaluate_service(summary, service, findings);
  }
  evaluate_members(summary, findings);
  sort_by_urgency(findings);
  return findings;
}

std::vector<ServiceCheck> check_services(const NodeReport& report) {
  const ClusterSummary summary({report});
  std::vector<ServiceCheck> checks;
  for (const ServiceSummary& service : summary.services()) {
    if (service.report->is_hosted) {
      checks.push_back({service.report->name, service.is_available() ? service.report->not_ready
                                                                     : explain_outage(summary, service).headline});
    }
  }
  return checks;
}

}  // namespace quorate::health
