#include "doctor/expiry_findings.h"

#include <gtest/gtest.h>

#include "node/health/reports_for_test.h"

namespace quorate::doctor {
namespace {

constexpr std::int64_t kSecondsPerDay = 86'400;

std::vector<Finding> expiry_warnings(const std::vector<NodeReport>& reports) {
  std::vector<Finding> findings;
  evaluate_expiry(ClusterSummary(reports), {}, findings);
  return findings;
}

TEST(ExpiryFindings, a_file_that_several_members_have_is_one_warning_with_its_first_expiry) {
  std::vector<NodeReport> reports = healthy_reports();
  const auto set_days = [&reports](std::size_t member, std::int64_t days) {
    reports[member].certificates = {
        {.port = "peer", .file = "ca.crt", .is_authority = true, .validity_s = days * kSecondsPerDay}};
  };
  set_days(0, 30);
  EXPECT_TRUE(expiry_warnings(reports).empty());
  set_days(1, 29);
  set_days(2, 5);
  const std::vector<Finding> findings = expiry_warnings(reports);
  ASSERT_EQ(findings.size(), 1U);
  EXPECT_EQ(findings[0].headline, "the peer certificate authority of members n2 and n3 expires in 5 days");
  EXPECT_TRUE(findings[0].advice.contains("'ca.crt' on n2 and n3")) << findings[0].advice;
}

TEST(ExpiryFindings, an_expired_peer_certificate_is_only_a_warning_without_peers) {
  std::vector<NodeReport> reports = healthy_reports();
  reports[0].certificates = {{.port = "peer", .file = "peer.crt", .validity_s = -1}};
  EXPECT_TRUE(expiry_warnings(reports).empty()) << "it is a fault";
  reports = {reports[0]};
  reports[0].peers.clear();
  ASSERT_EQ(expiry_warnings(reports).size(), 1U);
  EXPECT_EQ(expiry_warnings(reports)[0].headline, "the peer certificate of member n1 has expired");
}

}  // namespace
}  // namespace quorate::doctor
