#include "doctor/election_findings.h"

#include <gtest/gtest.h>

#include "node/health/reports_for_test.h"

namespace quorate::doctor {
namespace {

class ElectionFindingsTest : public ::testing::Test {
 protected:
  /// `witness` has seen `leader` lose the leadership of the tree in `term`.
  void record(std::size_t witness, std::uint64_t term, std::uint64_t leader, ElectionCause cause) {
    reports_[witness - 1].services[1].elections.push_back({Term(term), NodeId(leader), cause, std::chrono::seconds(7)});
  }
  [[nodiscard]] std::vector<Finding> findings() const {
    std::vector<Finding> findings;
    evaluate_elections(ClusterSummary(reports_), findings);
    return findings;
  }

  std::vector<NodeReport> reports_ = healthy_reports();
};

TEST_F(ElectionFindingsTest, each_election_counts_once_with_the_best_cause) {
  record(2, 1, 1, ElectionCause::link_silent);
  record(3, 1, 1, ElectionCause::link_silent);
  record(1, 1, 1, ElectionCause::quorum_lost);
  record(1, 2, 2, ElectionCause::link_silent);
  record(2, 2, 2, ElectionCause::loop_stalled);
  EXPECT_TRUE(findings().empty());
  record(1, 3, 3, ElectionCause::link_silent);
  ASSERT_EQ(findings().size(), 1U);
  EXPECT_EQ(findings()[0].headline,
            "tree had 3 elections in the last 15 min: the link to the leader went silent (2 times: n1 and n3); the "
            "leader's process was paused or busy (once: n2)");
  EXPECT_TRUE(findings()[0].impact.ends_with("The last one was 7 s ago"));
  EXPECT_TRUE(findings()[0].advice.starts_with("check the network"));
}

TEST_F(ElectionFindingsTest, transfers_count_only_if_a_disk_has_caused_them) {
  for (const std::uint64_t term : {1U, 2U, 3U}) {
    record(2, term, 1, ElectionCause::transfer);
    record(3, term, 1, ElectionCause::connection_closed);
  }
  EXPECT_TRUE(findings().empty());
  for (const std::uint64_t term : {1U, 2U, 3U}) {
    record(1, term, 1, ElectionCause::disk_stalled);
  }
  EXPECT_TRUE(findings().at(0).headline.ends_with(": the leader's disk stalled (3 times: n1)"));
}

TEST_F(ElectionFindingsTest, each_member_may_be_killed_once) {
  record(3, 1, 1, ElectionCause::restarted);
  record(1, 2, 2, ElectionCause::restarted);
  record(1, 3, 3, ElectionCause::connection_closed);
  EXPECT_TRUE(findings().empty());
  record(2, 4, 1, ElectionCause::restarted);
  EXPECT_EQ(findings().size(), 1U);
}

TEST_F(ElectionFindingsTest, a_cause_of_a_later_version_is_not_named) {
  record(1, 1, 2, ElectionCause::link_silent);
  record(1, 2, 2, ElectionCause{99});
  record(1, 3, 2, ElectionCause{99});
  EXPECT_TRUE(findings().at(0).headline.ends_with("15 min: the link to the leader went silent (once: n2)"));
}

}  // namespace
}  // namespace quorate::doctor
