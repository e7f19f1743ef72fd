#include "server/health/conditions.h"

#include <string>

#include <gtest/gtest.h>

#include "server/health/condition_report.h"

namespace quorate::server {
namespace {

using std::chrono::milliseconds;
using std::chrono::seconds;

constexpr NodeId kSelf(1);
constexpr NodeId kSecond(2);
constexpr NodeId kThird(3);

std::string text_of(const std::vector<ConditionEvent>& events) {
  std::string text;
  for (const ConditionEvent& event : events) {
    const auto since = std::chrono::duration_cast<seconds>(event.since.time_since_epoch()).count();
    text += (text.empty() ? "" : ", ") + std::string(condition_name(event.condition)) +
            (event.member.is_none() ? "" : " of " + std::to_string(event.member.value())) +
            (event.is_over ? " over" : "") + " since " + std::to_string(since);
  }
  return text;
}

class ConditionsTest : public ::testing::Test {
 protected:
  ConditionsTest() {
    facts_.self = kSelf;
    facts_.voters = facts_.reachable = 3;
    facts_.needed = 2;
    facts_.has_leader = true;
    facts_.commit = LogIndex(100);
    facts_.peers = {{.node = kSecond, .answers = true}, {.node = kThird, .answers = true}};
    facts_.disk_bytes = 100ULL << 30;
    facts_.disk_free_bytes = 50ULL << 30;
  }
  /// Checks once a second, up to and including second `end`. Returns every event with its second.
  std::string run_until(int end) {
    std::string text;
    for (; second_ <= end; ++second_) {
      if (const std::string events = text_of(conditions_.observe(Instant(seconds(second_)), facts_)); !events.empty()) {
        text += (text.empty() ? "" : "; ") + std::to_string(second_) + ": " + events;
      }
    }
    return text;
  }

  NodeFacts facts_;
  Conditions conditions_{milliseconds(1000)};
  int second_ = 0;
};

TEST_F(ConditionsTest, a_healthy_node_says_nothing) { EXPECT_EQ(run_until(1000), ""); }

TEST_F(ConditionsTest, a_silent_member_is_reported_once_and_when_it_is_back) {
  EXPECT_EQ(run_until(9), "");
  facts_.peers[1].answers = false;
  EXPECT_EQ(run_until(700), "13: member_silent of 3 since 10");
  EXPECT_EQ(text_of(conditions_.present()), "member_silent of 3 since 10");
  facts_.peers[1].answers = true;
  EXPECT_EQ(run_until(800), "701: member_silent of 3 over since 10");
  EXPECT_TRUE(conditions_.present().empty());
}

TEST_F(ConditionsTest, a_quick_restart_is_not_reported) {
  facts_.peers[1].answers = false;
  EXPECT_EQ(run_until(2), "");
  facts_.peers[1].answers = true;
  EXPECT_EQ(run_until(100), "");
}

TEST_F(ConditionsTest, a_changing_condition_begins_at_most_once_a_minute) {
  std::string text;
  for (int round = 0; round < 12; ++round) {
    facts_.peers[0].answers = false;
    text += run_until(round * 10 + 4) + "|";
    facts_.peers[0].answers = true;
    text += run_until(round * 10 + 9) + "|";
  }
  EXPECT_EQ(text,
            "3: member_silent of 2 since 0|5: member_silent of 2 over since 0|||||||||||"
            "63: member_silent of 2 since 60|65: member_silent of 2 over since 60|||||||||||");
}

TEST_F(ConditionsTest, a_missing_leader_is_reported_after_the_time_of_an_election) {
  facts_.has_leader = false;
  facts_.reachable = 1;
  EXPECT_EQ(run_until(50), "2: no_leader since 0");
  facts_.has_leader = true;
  EXPECT_EQ(run_until(60), "51: no_leader over since 0");
}

TEST_F(ConditionsTest, a_member_lags_when_it_lacks_what_was_committed_long_ago) {
  facts_.peers[0].match = facts_.peers[1].match = LogIndex(90);
  std::string text;
  for (int i = 0; i < 40; ++i) {  // one stays equally far behind, the other has stopped
    facts_.commit = LogIndex(facts_.commit.value() + 10);
    facts_.peers[0].match = LogIndex(facts_.commit.value() - 10);
    text += run_until(i);
  }
  EXPECT_EQ(text, "15: member_behind of 3 since 0");
  facts_.peers[1].match = facts_.commit;
  EXPECT_EQ(run_until(50), "40: member_behind of 3 over since 0");
}

TEST_F(ConditionsTest, a_former_leader_does_not_report_slow_members) {
  facts_.peers[1].match = LogIndex(1);
  EXPECT_EQ(run_until(20), "15: member_behind of 3 since 0");
  facts_.peers[1].match.reset();
  EXPECT_EQ(run_until(30), "");
  EXPECT_TRUE(conditions_.present().empty());
}

TEST_F(ConditionsTest, a_removed_member_is_forgotten) {
  facts_.peers[1].answers = false;
  EXPECT_EQ(run_until(5), "3: member_silent of 3 since 0");
  facts_.peers.pop_back();
  EXPECT_EQ(run_until(10), "");
  EXPECT_TRUE(conditions_.present().empty());
}

TEST_F(ConditionsTest, alarms_are_reported_at_once_for_each_member) {
  facts_.alarms = {{Condition::alarm_no_space, kThird}};
  EXPECT_EQ(run_until(5), "0: alarm_no_space of 3 since 0");
  facts_.alarms = {{Condition::alarm_corrupt, kSelf}};
  EXPECT_EQ(run_until(10), "6: alarm_no_space of 3 over since 0, alarm_corrupt of 1 since 6");
}

TEST_F(ConditionsTest, a_slow_disk_is_over_after_a_minute_without_a_slow_sync) {
  facts_.longest_sync = milliseconds(499);
  EXPECT_EQ(run_until(9), "");
  facts_.longest_sync = milliseconds(500);
  EXPECT_EQ(run_until(20), "10: disk_slow of 1 since 10");
  facts_.longest_sync = milliseconds(1);
  EXPECT_EQ(run_until(200), "80: disk_slow of 1 over since 10");
}

TEST_F(ConditionsTest, a_full_disk_is_reported_at_the_lower_limit_and_ends_above_it) {
  facts_.disk_free_bytes = (2ULL << 30) - 1;
  EXPECT_EQ(run_until(5), "0: disk_nearly_full of 1 since 0");
  facts_.disk_free_bytes = 2ULL << 30;
  EXPECT_EQ(run_until(100), "");
  facts_.disk_free_bytes = 5ULL << 29;
  EXPECT_EQ(run_until(200), "101: disk_nearly_full of 1 over since 0");
  facts_.disk_bytes = 10ULL << 30;
  facts_.disk_free_bytes = 1ULL << 30;
  EXPECT_EQ(run_until(300), "");
}

TEST_F(ConditionsTest, clocks_that_differ_are_reported) {
  facts_.peers[0].clock_offset = -milliseconds(1000);
  facts_.peers[1].clock_offset = milliseconds(999);
  EXPECT_EQ(run_until(10), "3: clock_differs of 2 since 0");
  facts_.peers[0].clock_offset = milliseconds(3);
  EXPECT_EQ(run_until(20), "11: clock_differs of 2 over since 0");
}

TEST(ConditionReportTest, a_condition_is_recognised_by_its_headline) {
  const NodeFacts facts{.peers = {{.node = kSecond, .match = LogIndex(7), .clock_offset = milliseconds(2000)}},
                        .disk_free_bytes = 1,
                        .disk_bytes = 2};
  for (const Condition condition :
       {Condition::no_leader, Condition::member_silent, Condition::member_behind, Condition::clock_differs,
        Condition::alarm_no_space, Condition::alarm_corrupt, Condition::disk_slow, Condition::disk_nearly_full}) {
    const std::string headline = headline_of({.condition = condition, .member = kSecond, .since = {}}, facts,
                                             [](NodeId) { return std::string("n2"); });
    EXPECT_EQ(condition_of(headline), condition) << headline;
  }
  EXPECT_EQ(condition_of("a condition of a later version"), std::nullopt);
}

}  // namespace
}  // namespace quorate::server
