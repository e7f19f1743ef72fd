#include "node/health/bottleneck_findings.h"

#include <gtest/gtest.h>

#include "node/health/load_meter.h"
#include "node/health/reports_for_test.h"

namespace quorate::health {
namespace {

/// The link from n1 to n3.
class BottleneckTest : public ::testing::Test {
 protected:
  void run(int seconds, std::uint64_t mbit, bool is_saturated, Duration lateness = {}) {
    for (int i = 0; i < seconds; ++i) {
      now_ += std::chrono::seconds(1);
      link_.acknowledged_bytes += mbit * 1'000'000 / 8;
      link_.saturated += std::chrono::seconds(is_saturated ? 1 : 0);
      meter_.observe(now_, lateness, {&link_, 1});
    }
  }
  std::string headline() {
    meter_.complete(reports_[0]);
    std::vector<Finding> findings;
    evaluate_bottlenecks(ClusterSummary(reports_), findings);
    return findings.empty() ? "" : findings[0].headline;
  }

  Instant now_;
  peer::LinkStatus link_{.node = NodeId(3), .up = true};
  LoadMeter meter_;
  std::vector<NodeReport> reports_ = healthy_reports();
};

TEST_F(BottleneckTest, a_saturated_link_is_reported_with_its_rate_until_it_recovers) {
  run(100, 1, false);
  run(45, 5, true);
  EXPECT_EQ(headline(), "the link from n1 to n3 was saturated for 75% of the last minute, at about 5.0 Mbit/s");
  run(31, 1, false);
  EXPECT_EQ(headline(), "");
}

TEST_F(BottleneckTest, a_burst_is_not_reported_even_right_after_the_start) {
  run(10, 5, true);
  EXPECT_EQ(headline(), "");
}

TEST_F(BottleneckTest, a_very_fast_link_is_not_blamed) {
  run(60, 3000, true);
  EXPECT_EQ(headline(), "");
}

TEST_F(BottleneckTest, a_link_is_not_blamed_for_a_busy_loop_at_either_end) {
  run(60, 5, true, std::chrono::milliseconds(50));
  EXPECT_EQ(headline(), "");
  run(60, 5, true);
  EXPECT_NE(headline(), "");
  reports_[2].has_busy_loop = true;
  EXPECT_EQ(headline(), "");
}

}  // namespace
}  // namespace quorate::health
