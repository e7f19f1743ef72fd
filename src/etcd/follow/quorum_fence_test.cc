#include "etcd/follow/quorum_fence.h"

#include <gtest/gtest.h>

#include "etcd/follow/world_for_test.h"

namespace quorate::etcd::follow::test {
namespace {

Etcd::Member absent_voter() { return {9, "", {std::string(kAbsentVoterUrl)}}; }

/// Leaves member 1 as the only voter that exists.
void shrink(World& world) {
  world.etcd.erase_member(2);
  world.etcd.erase_member(3);
  world.etcd.member_list.push_back(absent_voter());
}

TEST(QuorumFence, TakesOneStepAtATime) {
  const Case cases[] = {
      {"it removes a follower", unchanged, "ok", "remove 2"},
      {"it keeps the leader", [](World& w) { w.etcd.leader = 2; }, "ok", "remove 1"},
      {"it adds the absent voter last",
       [](World& w) {
         shrink(w);
         w.etcd.erase_member(9);
       },
       "ok", "add voter"},
      {"other voters outweigh the absent one", [](World& w) { w.etcd.member_list[1] = absent_voter(); }, "ok",
       "remove 3"},
      {"an absent learner does not count",
       [](World& w) {
         shrink(w);
         w.etcd.member_list.back().is_learner = true;
       },
       "ok", "remove 9"},
      {"it deposes the last member", shrink, "ok", "depose a"},
      {"it first waits for the last entries",
       [](World& w) {
         shrink(w);
         ++w.etcd.state.commit;
       },
       "ok"},
      {"the alarm was disarmed", [](World& w) { w.etcd.active_alarms.clear(); }, "error: etcd's alarms have changed"},
      {"a second alarm", [](World& w) { w.etcd.active_alarms.push_back(kNoSpace); },
       "error: etcd's alarms have changed"},
      {"an election", [](World& w) { w.etcd.leader = 0; }, "retry: etcd has no leader"},
      {"the leader is no member", [](World& w) { w.etcd.erase_member(1); }, "retry: etcd's leader is being removed"},
      {"etcd is down", [](World& w) { w.etcd.is_down = true; }, "retry: down"},
      {"the kept member cannot be recorded", [](World& w) { w.fill_disk(); }, "error: no space"},
      {"the kept member is recorded already",
       [](World& w) {
         w.state.last_member = "a";
         w.fill_disk();
       },
       "ok", "remove 2"},
  };
  for (const Case& row : cases) {
    SCOPED_TRACE(row.description);
    World world;
    world.etcd.active_alarms = {fence_of(kLearner)};
    row.prepare(world);
    const auto last = remove_quorum(world.etcd, world.log, world.files, world.state);
    EXPECT_TRUE(has_outcome(last, row.expected));
    EXPECT_EQ(world.etcd.take_changes(), row.etcd_changes);
    EXPECT_FALSE(last && last->has_value()) << "etcd may still have a leader";
  }
}

TEST(QuorumFence, IsCompleteOnceTheLastMemberHasSteppedDown) {
  World world;
  shrink(world);
  world.etcd.leader = 0;
  ++world.etcd.state.commit;  // without a leader, the learner never gets this entry
  EXPECT_TRUE(remove_quorum(world.etcd, world.log, world.files, world.state).value().has_value());
  EXPECT_EQ(world.etcd.take_changes(), "depose a") << "this makes the member sync its commit index";
}

}  // namespace
}  // namespace quorate::etcd::follow::test
