#include "doctor/host_findings.h"

#include <algorithm>
#include <set>

#include "base/text.h"

namespace quorate::doctor {
namespace {

void evaluate_host(const ClusterSummary& summary, const std::string& host, std::vector<Finding>& findings) {
  const std::vector<NodeId> members =
      summary.members_that([&host](const NodeReport& node) { return node.host_label == host; });
  std::vector<std::string> endangered;
  for (const ServiceSummary& service : summary.services()) {
    const auto votes = [&service](NodeId member) { return service.report->membership.is_voter(member); };
    // If a quorum depends on a single voter, no other placement would help.
    if (std::ranges::count_if(members, votes) > 1 && service.depends_on(members)) {
      endangered.push_back(service.report->name);
    }
  }
  if (!endangered.empty()) {
    findings.push_back(
        {.urgency = Urgency::soon,
         .kind = "quorum_on_one_host",
         .headline = "members " + summary.names_of(members) + " run on the same host, " + host,
         .impact = "if that host fails, these services lose their quorum: " + join(endangered, ", "),
         .advice = "move members to other hosts, one at a time; with the Helm chart, set requireSeparateNodes=true"});
  }
}

}  // namespace

void evaluate_hosts(const ClusterSummary& summary, std::vector<Finding>& findings) {
  std::set<std::string> hosts;
  for (const NodeReport& node : summary.reports()) {
    if (!node.host_label.empty() && hosts.insert(node.host_label).second) {
      evaluate_host(summary, node.host_label, findings);
    }
  }
}

}  // namespace quorate::doctor
