#include "doctor/version_hold.h"

#include <array>

#include <gtest/gtest.h>

#include "base/text.h"
#include "node/health/reports_for_test.h"

namespace quorate::doctor {
namespace {

TEST(VersionHoldTest, NamesTheMembersAndTheLimitsThatDoNotProtect) {
  struct Case {
    std::array<Version, 3> running;
    std::array<Version, 3> limits;
    Version cluster;
    std::string text;
    std::string findings;
  };
  const Case cases[] = {
      {{7, 7, 7}, {0, 0, 0}, 7, "7 (release 0.8)", ""},
      {{7, 7, 7}, {7, 0, 0}, 7, "7 (release 0.8), held at release 0.8 by n1", ""},
      {{8, 8, 8}, {7, 7, 7}, 7, "7 (release 0.8), held at release 0.8 by n1, n2 and n3", ""},
      {{8, 8, 8}, {7, 7, 7}, 0, "0, held at release 0.8 by n1, n2 and n3", ""},
      {{7, 7, 8}, {0, 0, 7}, 7, "7 (release 0.8), held at release 0.8 by n3", ""},
      {{8, 8, 8}, {7, 7, 0}, 7, "7 (release 0.8), held at release 0.8 by n1 and n2", "version_held_by_some"},
      {{8, 8, 8}, {8, 7, 8}, 7, "7 (release 0.8), held at release 0.8 by n2", "version_held_by_some"},
      {{7, 7, 7}, {6, 0, 0}, 6, "6, held at version 6 by n1", "version_hold_unsupported"},
      {{7, 7, 7},
       {6, 0, 0},
       7,
       "7 (release 0.8), already above the --max-cluster-version of n1",
       "version_above_limit"},
  };
  for (const Case& one : cases) {
    std::vector<NodeReport> reports = healthy_reports();
    for (std::size_t i = 0; i < reports.size(); ++i) {
      reports[i].version = one.running[i];
      reports[i].max_cluster_version = one.limits[i];
      reports[i] = *decode_report(encode_report(reports[i]));
    }
    const ClusterSummary summary(reports);
    EXPECT_EQ(describe_cluster_version(summary, one.cluster), "cluster version " + one.text);
    std::vector<Finding> findings;
    evaluate_version_hold(summary, one.cluster, findings);
    EXPECT_EQ(join(findings, ",", &Finding::kind), one.findings) << one.text;
  }
}

}  // namespace
}  // namespace quorate::doctor
