#include "doctor/quota_advice.h"

#include <gtest/gtest.h>

#include "doctor/observations_for_test.h"

namespace quorate::doctor {
namespace {

/// A NOSPACE alarm, and three members that use just less than half of their quotas.
class QuotaAdviceTest : public testing::Test {
 protected:
  QuotaAdviceTest() {
    for (NodeResponse& member : members_) {
      member.view->node.set_database_bytes(member.view->node.quota_bytes() / 2 - 1);
    }
  }

  QuotaUse advise() { return advise_on_quota(quota_findings_in(diagnosis_), members_); }
  [[nodiscard]] const std::string& advice() const { return diagnosis_.problems.front().cause.advice; }

  Diagnosis diagnosis_{.problems = {{.cause = {.kind = "alarm_no_space", .advice = "compact"}}}};
  std::vector<NodeResponse> members_ = healthy_observations().responses;
};

TEST_F(QuotaAdviceTest, an_alarm_whose_cause_is_gone_is_only_disarmed) {
  EXPECT_EQ(advise(), QuotaUse::has_room_again);
  EXPECT_EQ(advice(), "there is room again; run `etcdctl alarm disarm`");
}

TEST_F(QuotaAdviceTest, one_member_at_half_of_its_quota_keeps_the_advice_to_free_space) {
  members_.back().view->node.set_database_bytes(members_.back().view->node.quota_bytes() / 2);
  EXPECT_EQ(advise(), QuotaUse::may_be_high);
  EXPECT_EQ(advice(), "`quorate usage` shows what takes the space; compact");
}

TEST_F(QuotaAdviceTest, a_member_that_does_not_respond_may_still_be_full) {
  members_.back().view = fail(ErrorCode::io, "connection refused");
  EXPECT_EQ(advise(), QuotaUse::may_be_high);
  members_.clear();
  EXPECT_EQ(advise(), QuotaUse::may_be_high);
}

TEST_F(QuotaAdviceTest, consequences_are_found_and_other_kinds_are_not) {
  diagnosis_.problems.push_back({.cause = {.kind = "disk_full"}, .consequences = {{.kind = "quota_nearly_reached"}}});
  const std::vector expected{&diagnosis_.problems[0].cause, &diagnosis_.problems[1].consequences.front()};
  EXPECT_EQ(quota_findings_in(diagnosis_), expected);
}

}  // namespace
}  // namespace quorate::doctor
