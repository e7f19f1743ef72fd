#include "node/health/finding_log.h"

#include <string>

#include <gtest/gtest.h>

#include "node/health/reports_for_test.h"
#include "node/health/trends.h"

namespace quorate::health {
namespace {

using std::chrono::milliseconds;
using std::chrono::seconds;

std::string text_of(const ConditionEvent& event) {
  const Finding& finding = event.finding;
  return finding.kind + (finding.member.is_none() ? "" : " of " + std::to_string(finding.member.value())) +
         (event.is_over ? " over" : "") + " since " +
         std::to_string(std::chrono::duration_cast<seconds>(event.since.time_since_epoch()).count());
}

/// The log of n1.
class ConditionsTest : public ::testing::Test {
 protected:
  /// Checks once a second, up to and including second `end`. Returns every event with its second.
  std::string run_until(int end) {
    std::string text;
    for (; second_ <= end; ++second_) {
      const Instant now{seconds(second_)};
      NodeReport report = report_;
      trends_.note_sync(now, longest_sync_);
      trends_.complete(now, report);
      for (const ConditionEvent& event : conditions_.observe(now, report)) {
        text += (text.empty() ? "" : "; ") + std::to_string(second_) + ": " + text_of(event);
      }
    }
    return text;
  }

  NodeReport report_ = healthy_reports().front();
  ServiceReport& tree_ = report_.services[1];
  Duration longest_sync_{};
  Trends trends_{milliseconds(1000)};
  FindingLog conditions_{milliseconds(1000)};
  int second_ = 0;
};

TEST_F(ConditionsTest, a_healthy_node_says_nothing) { EXPECT_EQ(run_until(100), ""); }

TEST_F(ConditionsTest, restarts_count_for_ten_minutes) {
  const auto restarts_at = [this](int second, std::uint64_t incarnation) {
    report_.peers[1].incarnation = Incarnation(incarnation);
    trends_.complete(Instant{seconds(second)}, report_);
    return report_.peers[1].restarts;
  };
  EXPECT_EQ(restarts_at(0, 40), 0U);
  EXPECT_EQ(restarts_at(1000, 41), 1U);
  EXPECT_EQ(restarts_at(1100, 46), 6U);
  EXPECT_EQ(restarts_at(1600, 46), 5U);
  EXPECT_EQ(restarts_at(1700, 46), 0U);
}

TEST_F(ConditionsTest, a_silent_member_is_reported_once_and_when_it_is_back) {
  EXPECT_EQ(run_until(9), "");
  report_.peers[1].is_linked = false;
  EXPECT_EQ(run_until(700), "13: member_silent of 3 since 10");
  EXPECT_EQ(conditions_.present().size(), 1U);
  report_.peers[1].is_linked = true;
  EXPECT_EQ(run_until(800), "701: member_silent of 3 over since 10");
  EXPECT_TRUE(conditions_.present().empty());
}

TEST_F(ConditionsTest, a_quick_restart_is_not_reported) {
  report_.peers[1].is_linked = false;
  EXPECT_EQ(run_until(2), "");
  report_.peers[1].is_linked = true;
  EXPECT_EQ(run_until(100), "");
}

TEST_F(ConditionsTest, a_changing_condition_begins_at_most_once_a_minute) {
  std::string text;
  for (int round = 0; round < 12; ++round) {
    report_.peers[0].is_linked = false;
    text += run_until(round * 10 + 4) + "|";
    report_.peers[0].is_linked = true;
    text += run_until(round * 10 + 9) + "|";
  }
  EXPECT_EQ(text,
            "3: member_silent of 2 since 0|5: member_silent of 2 over since 0|||||||||||"
            "63: member_silent of 2 since 60|65: member_silent of 2 over since 60|||||||||||");
}

TEST_F(ConditionsTest, a_missing_leader_of_any_service_is_reported_after_the_time_of_an_election) {
  tree_.leader = NodeId();
  EXPECT_EQ(run_until(50), "2: no_leader since 0");
  EXPECT_EQ(conditions_.present().at(0).headline, "tree has no leader: 3 of 3 members reachable, 2 needed");
  tree_.leader = NodeId(2);
  EXPECT_EQ(run_until(60), "51: no_leader over since 0");
}

TEST_F(ConditionsTest, a_member_lags_when_it_lacks_what_was_committed_long_ago) {
  tree_.progress = {{NodeId(2), LogIndex(90)}, {NodeId(3), LogIndex(90)}};
  std::string text;
  for (int i = 0; i < 40; ++i) {  // one stays equally far behind, the other has stopped
    tree_.commit = LogIndex(tree_.commit.value() + 10);
    tree_.progress[0].match = LogIndex(tree_.commit.value() - 10);
    text += run_until(i);
  }
  EXPECT_EQ(text, "15: member_behind of 3 since 0");
  tree_.progress[1].match = tree_.commit;
  EXPECT_EQ(run_until(50), "40: member_behind of 3 over since 0");
}

TEST_F(ConditionsTest, a_member_that_stays_half_a_minute_behind_has_not_caught_up) {
  tree_.commit = LogIndex(1000);
  std::string text;
  for (int i = 0; i < 100; ++i) {
    tree_.commit = LogIndex(tree_.commit.value() + 10);
    tree_.progress = {{NodeId(3), LogIndex(tree_.commit.value() - 300)}};
    text += run_until(i);
  }
  EXPECT_EQ(text, "15: member_behind of 3 since 0");
}

TEST_F(ConditionsTest, a_former_leader_does_not_report_slow_members) {
  tree_.progress = {{NodeId(3), LogIndex(1)}};
  EXPECT_EQ(run_until(20), "15: member_behind of 3 since 0");
  tree_.progress.clear();
  tree_.leader = NodeId(2);
  EXPECT_EQ(run_until(30), "");
  EXPECT_TRUE(conditions_.present().empty());
}

TEST_F(ConditionsTest, a_removed_member_is_forgotten) {
  report_.peers[1].is_linked = false;
  EXPECT_EQ(run_until(5), "3: member_silent of 3 since 0");
  report_.peers.pop_back();
  for (ServiceReport& service : report_.services) {
    service.membership.voters.pop_back();
  }
  EXPECT_EQ(run_until(10), "");
  EXPECT_TRUE(conditions_.present().empty());
}

TEST_F(ConditionsTest, alarms_are_reported_at_once) {
  tree_.alarms = {{.kind = "full", .headline = "full", .resolved_message = "not full"}};
  EXPECT_EQ(run_until(5), "0: full since 0");
  tree_.alarms = {{.kind = "corrupt", .headline = "corrupt", .resolved_message = "not corrupt"}};
  EXPECT_EQ(run_until(10), "6: full over since 0; 6: corrupt since 6");
}

TEST_F(ConditionsTest, a_slow_disk_is_over_after_a_minute_without_a_slow_sync) {
  longest_sync_ = milliseconds(499);
  EXPECT_EQ(run_until(9), "");
  longest_sync_ = milliseconds(500);
  EXPECT_EQ(run_until(20), "10: disk_slow of 1 since 10");
  longest_sync_ = milliseconds(1);
  EXPECT_EQ(run_until(200), "80: disk_slow of 1 over since 10");
}

TEST_F(ConditionsTest, a_full_disk_is_reported_at_the_lower_limit_and_ends_above_it) {
  report_.disk.free_bytes = (2ULL << 30) - 1;
  EXPECT_EQ(run_until(5), "0: disk_nearly_full of 1 since 0");
  report_.disk.free_bytes = 2ULL << 30;
  EXPECT_EQ(run_until(100), "");
  report_.disk.free_bytes = 5ULL << 29;
  EXPECT_EQ(run_until(200), "101: disk_nearly_full of 1 over since 0");
  EXPECT_EQ(run_until(600), "");
}

TEST_F(ConditionsTest, a_disk_that_becomes_full_has_not_recovered) {
  report_.disk = {.free_bytes = 1ULL << 20, .total_bytes = 10ULL << 30};
  EXPECT_EQ(run_until(10), "0: disk_nearly_full of 1 since 0");
  report_.disk.is_below_reserve = true;
  EXPECT_EQ(run_until(20), "11: disk_full of 1 since 11");
}

TEST_F(ConditionsTest, a_small_disk_has_a_lower_limit) {
  report_.disk = {.free_bytes = 1ULL << 30, .total_bytes = 10ULL << 30};
  EXPECT_EQ(run_until(100), "");
}

TEST_F(ConditionsTest, clocks_that_differ_are_reported) {
  report_.peers[0].clock_offset = -milliseconds(1000);
  report_.peers[1].clock_offset = milliseconds(999);
  EXPECT_EQ(run_until(10), "3: clock_differs of 2 since 0");
  report_.peers[0].clock_offset = milliseconds(3);
  EXPECT_EQ(run_until(20), "11: clock_differs of 2 over since 0");
}

}  // namespace
}  // namespace quorate::health
