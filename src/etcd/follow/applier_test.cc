#include "etcd/follow/applier.h"

#include <gtest/gtest.h>

#include "etcd/follow/world_for_test.h"

namespace quorate::etcd::follow::test {
namespace {

class ApplierTest : public ::testing::Test, public World {
 protected:
  static EtcdEntry put_entry(std::uint64_t index) {
    const Buffer put = wire::encode_request(wire::PutRequest{.key = "a"});
    return {.index = index, .data = codec::FieldWriter().bytes(4, put.view()).take()};
  }
  std::string step(bool reports_heartbeat = false) {
    EXPECT_TRUE(applier.step(reports_heartbeat));
    return standby.take_changes();
  }

  Applier applier{kLearner, log, standby, nullptr};
};

TEST_F(ApplierTest, SkipsEntriesWithoutEffectExceptTheLast) {
  log.entries = {put_entry(11), {.index = 12}, fence_entry(13), put_entry(14), {.index = 15}};
  EXPECT_EQ(step(), "apply 11, alarms 13, apply 15");
  EXPECT_EQ(log.state.base_index, 15U);
  log.entries.push_back(put_entry(16));
  EXPECT_EQ(step(), "apply 16");
  EXPECT_EQ(standby.last_command.payload, "") << "etcd has refused the put under the alarm";
}

TEST_F(ApplierTest, ReleasesNothingForTheStandbyOfAnotherSeed) {
  ++standby.state.learner;
  EXPECT_TRUE(has_outcome(applier.step(false), "error: the cluster at --to was not imported"));
  EXPECT_EQ(log.state.base_index, 0U);
}

TEST_F(ApplierTest, WritesNothingAfterTheEnd) {
  standby.state.phase = Phase::ended;
  log.entries = {put_entry(11)};
  EXPECT_EQ(step(), "");
}

TEST_F(ApplierTest, AsksWhereToContinueOnlyAtFirstAndAfterAFailure) {
  step();
  step();
  EXPECT_EQ(standby.calls["write"], 1);
  log.entries = {put_entry(11), put_entry(12)};
  standby.is_down = true;
  EXPECT_FALSE(applier.step(false));
  standby.is_down = false;
  standby.state.index = 11;
  EXPECT_EQ(step(), "apply 12");
}

TEST_F(ApplierTest, ReportsAHeartbeatOnlyIfALeaderHasSentAMessage) {
  ++log.state.messages;
  EXPECT_EQ(step(false), "");
  EXPECT_EQ(step(true), "heartbeat 10");
  EXPECT_EQ(step(true), "");
}

TEST_F(ApplierTest, UsesTheRevokeRulesOfEtcdsVersion) {
  using Rules = store::RevokeRules;
  for (const auto& [version, rules] :
       {std::pair{"3.5.9", Rules::old_etcd}, {"3.5.10", Rules::etcd}, {"unknown", Rules::etcd}}) {
    applier.set_etcd_version(version);
    log.entries = {put_entry(standby.state.index + 1)};
    step();
    EXPECT_EQ(standby.last_command.revoke_rules, rules) << version;
  }
}

}  // namespace
}  // namespace quorate::etcd::follow::test
