#include "etcd/store/standby.h"

#include <gtest/gtest.h>

#include "etcd/store/store_world_for_test.h"

namespace quorate::etcd::store::test {
namespace {

class StandbyTest : public ::testing::Test {
 protected:
  using Action = StandbyCommand::Action;
  using Phase = StandbyState::Phase;
  static constexpr std::uint64_t kLearner = 7;
  static constexpr Alarm kFence{kLearner, wire::AlarmRequest::corrupt};

  StandbyTest() {
    const RecordKeys keys({GroupId(3), group::kFirstGeneration});
    env::RecordBatch seed;
    seed.put(keys.meta(), encode_meta({LogIndex(1)}));
    seed.put(keys.standby(),
             Buffer::adopt(encode_standby_state({.phase = Phase::following, .learner = kLearner, .index = 10})));
    EXPECT_TRUE(world.records.write(std::move(seed)));
    world.start();
  }
  const StandbyState& run(StandbyCommand command) {
    command.learner = kLearner;
    world.run(CommandKind::standby, encode_standby_command(command));
    return world.store->standby();
  }
  void put_entry(std::uint64_t previous, std::uint64_t index) {
    const Buffer put = World::command(CommandKind::put, wire::encode_request(wire::PutRequest{.key = "a"}).view());
    run({.previous = previous, .index = index, .payload = put.view()});
  }
  void apply_entry(const auth::Caller& caller, CommandKind kind, ByteView request,
                   RevokeRules rules = RevokeRules::etcd) {
    const Buffer inner = auth::encode({.caller = caller, .kind = std::to_underlying(kind), .request = request});
    const Buffer command = World::command(CommandKind::as_caller, inner.view());
    const std::uint64_t last = world.store->standby().index;
    run({.previous = last, .index = last + 1, .payload = command.view(), .revoke_rules = rules});
  }
  const StandbyState& set_alarms(std::vector<Alarm> alarms) {
    const std::uint64_t last = world.store->standby().index;
    return run({.action = Action::alarms, .previous = last, .index = last + 1, .alarms = std::move(alarms)});
  }
  void fence_and_verify() {
    EXPECT_TRUE(run({.action = Action::verify, .index = set_alarms({kFence}).index, .revision = 1}).is_verified);
  }
  Phase end() { return run({.action = Action::end, .index = world.store->standby().index}).phase; }

  World world;
};

TEST_F(StandbyTest, AnEntryIsAppliedOnceAndOnlyAfterItsPredecessor) {
  put_entry(11, 12);
  put_entry(10, 11);
  put_entry(10, 11);
  EXPECT_EQ(world.store->revision(), 2);
  world.collect_all();
  world.start();
  put_entry(11, 15);
  EXPECT_EQ(world.store->revision(), 3);
  EXPECT_EQ(world.store->standby().index, 15U);
}

TEST_F(StandbyTest, ClientsCanWriteOnlyAfterTheEnd) {
  EXPECT_EQ(world.put("a", "1").failure, Failure::standby);
  EXPECT_EQ(world.grant(1, 10).failure, Failure::standby);
  EXPECT_EQ(end(), Phase::following) << "etcd is not fenced";
  fence_and_verify();
  EXPECT_EQ(end(), Phase::ended);
  EXPECT_EQ(world.put("a", "1").failure, Failure::none);
  put_entry(11, 12);
  EXPECT_EQ(world.store->revision(), 2);
  EXPECT_EQ(run({.action = Action::abandon}).phase, Phase::ended);
}

TEST_F(StandbyTest, OnlyAnOldEtcdRefusesRootsRevocationWithAnOldAuthRevision) {
  using auth::Operation;
  const auth::Caller node = auth::Caller::node();
  apply_entry(node, CommandKind::lease_grant, wire::encode_request(wire::LeaseGrantRequest{10, 5}).view());
  apply_entry(node, CommandKind::put, wire::encode_request(wire::PutRequest{.key = "a", .lease = 5}).view());
  for (const Operation operation : {Operation::user_add, Operation::user_grant_role, Operation::enable}) {
    const Buffer request = auth::encode_request({.name = "root", .role = "root", .no_password = true});
    apply_entry(node, CommandKind::auth, static_cast<char>(operation) + std::string(request.view()));
  }
  ASSERT_TRUE(world.store->auth().is_enabled());
  const auth::Caller root{auth::Caller::Kind::user, "root", world.store->auth().revision() - 1};
  const Buffer revocation = wire::encode_request(wire::LeaseRevokeRequest{5});
  apply_entry(root, CommandKind::lease_revoke, revocation.view(), RevokeRules::old_etcd);
  apply_entry(root, CommandKind::put, wire::encode_request(wire::PutRequest{.key = "refused by any etcd"}).view());
  EXPECT_EQ(world.store->key_count(), 1U);
  apply_entry(root, CommandKind::lease_revoke, revocation.view(), RevokeRules::etcd);
  EXPECT_EQ(world.store->key_count(), 0U);
}

TEST_F(StandbyTest, AnotherAlarmVoidsTheFence) {
  fence_and_verify();
  set_alarms({{1, wire::AlarmRequest::no_space}, kFence});
  EXPECT_EQ(set_alarms({kFence}).fence_index, 0U);
  EXPECT_FALSE(run({.action = Action::verify, .index = 11, .revision = 1}).is_verified);
  EXPECT_EQ(end(), Phase::following);
}

TEST_F(StandbyTest, ADifferenceForbidsTheEndForGood) {
  run({.action = Action::compared, .revision = 1, .payload = "a key"});
  EXPECT_EQ(run({.action = Action::compared, .revision = 1}).difference, "a key");
  fence_and_verify();
  EXPECT_EQ(end(), Phase::following);
}

TEST_F(StandbyTest, AnAbandonedStandbyNeverEnds) {
  fence_and_verify();
  run({.action = Action::abandon});
  EXPECT_EQ(end(), Phase::abandoned);
  EXPECT_EQ(world.put("a", "1").failure, Failure::standby);
}

TEST_F(StandbyTest, TheIndexOnlyMovesForward) {
  put_entry(10, 10);
  put_entry(10, 9);
  EXPECT_EQ(world.store->revision(), 1);
}

TEST_F(StandbyTest, AnEntryIsEmptyOrChangesData) {
  const Buffer alarm = World::command(CommandKind::alarm, wire::encode_request(wire::AlarmRequest{}).view());
  EXPECT_EQ(run({.previous = 10, .index = 11, .payload = alarm.view()}).index, 10U);
  EXPECT_EQ(run({.previous = 10, .index = 11, .payload = "?"}).index, 10U);
  EXPECT_EQ(run({.previous = 10, .index = 11}).index, 11U);
}

TEST_F(StandbyTest, ACommandMustBeReadableAndReachAStandby) {
  EXPECT_EQ(world.run(CommandKind::standby, "\xff").failure, Failure::malformed);
  EXPECT_EQ(World().run(CommandKind::standby, encode_standby_command({.learner = kLearner})).failure,
            Failure::malformed);
}

TEST_F(StandbyTest, OnlyChangesOfDataAreRefused) {
  const auto run_auth = [this](auth::Operation operation) {
    return world.run(CommandKind::auth, static_cast<char>(operation) + to_bytes(auth::encode_request({.name = "a"})));
  };
  EXPECT_EQ(world.revoke(1).failure, Failure::standby);
  EXPECT_EQ(run_auth(auth::Operation::user_add).failure, Failure::standby);
  EXPECT_NE(run_auth(auth::Operation::authenticate).failure, Failure::standby);
  const wire::AlarmRequest alarm{wire::AlarmRequest::activate, 1, wire::AlarmRequest::no_space};
  EXPECT_EQ(world.run(CommandKind::alarm, wire::encode_request(alarm).view()).failure, Failure::none);
}

TEST_F(StandbyTest, OnlyTheLearnersCorruptAlarmIsAFence) {
  for (const Alarm alarm : {Alarm{1, wire::AlarmRequest::corrupt}, {kLearner, wire::AlarmRequest::no_space}, kFence}) {
    set_alarms({});
    EXPECT_EQ(set_alarms({alarm}).fence_index != 0, alarm == kFence);
  }
}

TEST_F(StandbyTest, VerificationNeedsTheCurrentFenceAndAnEqualRevision) {
  EXPECT_FALSE(run({.action = Action::verify, .index = 0, .revision = 1}).is_verified);
  const std::uint64_t earlier = set_alarms({kFence}).index;
  set_alarms({});
  const std::uint64_t current = set_alarms({kFence}).index;
  EXPECT_FALSE(run({.action = Action::verify, .index = earlier, .revision = 1}).is_verified);
  EXPECT_FALSE(run({.action = Action::verify, .index = current, .revision = 2}).is_verified);
  EXPECT_TRUE(run({.action = Action::verify, .index = current, .revision = 1}).is_verified);
}

TEST_F(StandbyTest, TheEndMustNameTheLastAppliedEntry) {
  fence_and_verify();
  EXPECT_EQ(run({.action = Action::end, .index = 10}).phase, Phase::following);
  EXPECT_EQ(run({.action = Action::end, .index = 12}).phase, Phase::following);
  EXPECT_EQ(run({.action = Action::end, .index = 11}).phase, Phase::ended);
}

TEST_F(StandbyTest, TheLagIsNeverNegative) {
  EXPECT_EQ(run({.action = Action::heartbeat, .index = 13}).lag(), 3U);
  EXPECT_EQ(run({.previous = 10, .index = 15}).lag(), 0U);
}

}  // namespace
}  // namespace quorate::etcd::store::test
