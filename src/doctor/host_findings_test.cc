#include "doctor/host_findings.h"

#include <gtest/gtest.h>

#include "base/text.h"
#include "node/health/reports_for_test.h"

namespace quorate::doctor {
namespace {

/// The members 1 to `voters` vote. The others of the first three are learners.
std::string findings_with_hosts(const std::vector<std::string>& hosts, std::uint64_t voters = 3) {
  consensus::Membership membership;
  for (std::uint64_t id = 1; id <= std::max<std::uint64_t>(voters, 3); ++id) {
    (id <= voters ? membership.voters : membership.learners).emplace_back(id);
  }
  std::vector<NodeReport> reports = healthy_reports();
  for (NodeReport& report : reports) {
    report.host_label = hosts[report.self.value() - 1];
    for (ServiceReport& service : report.services) {
      service.membership = membership;
    }
    report = *decode_report(encode_report(report));
  }
  std::vector<Finding> findings;
  evaluate_hosts(ClusterSummary(reports), findings);
  return join(findings, "; ", &Finding::headline);
}

TEST(HostFindings, AHostWithoutWhichThereIsNoQuorumIsReportedOnce) {
  EXPECT_EQ(findings_with_hosts({"a", "b", "a"}), "members n1 and n3 run on the same host, a");
  EXPECT_EQ(findings_with_hosts({"a", "a", ""}, 4), "members n1 and n2 run on the same host, a");
  EXPECT_EQ(findings_with_hosts({"a", "a", "a"}, 5), "members n1, n2 and n3 run on the same host, a");
}

TEST(HostFindings, MinoritiesLearnersAndUnknownHostsAreNotReported) {
  EXPECT_EQ(findings_with_hosts({"a", "b", "c"}), "");
  EXPECT_EQ(findings_with_hosts({"a", "a", "b"}, 5), "");
  EXPECT_EQ(findings_with_hosts({"a", "a", "a"}, 1), "");
  EXPECT_EQ(findings_with_hosts({"", "", ""}), "");
}

}  // namespace
}  // namespace quorate::doctor
