#include "etcd/follow/membership.h"

#include <gtest/gtest.h>

#include "etcd/follow/world_for_test.h"

namespace quorate::etcd::follow::test {
namespace {

Result<std::vector<std::string>> check_new_follower(World& world, const std::string& url = kLearnerUrl) {
  world.etcd.erase_member(kLearner);
  return check_join(world.etcd, url, world.files.reported_space, {.reserve_bytes = 50});
}

TEST(CheckJoin, NeedsAHealthyEtcdAndSpaceForTheSeed) {
  const Case cases[] = {
      {"a healthy etcd", unchanged, "ok"},
      {"an alarm", [](World& w) { w.etcd.active_alarms = {kNoSpace}; }, "error: etcd has an active alarm"},
      {"just enough space", [](World& w) { w.files.reported_space = {151, 1000}; }, "ok"},
      {"too little space", [](World& w) { w.files.reported_space = {150, 1000}; }, "error: the follower's disk"},
      {"the URL is taken", [](World& w) { w.etcd.member_list[1].peer_urls = {kLearnerUrl}; }, "error: etcd's member"},
      {"a silent voter", [](World& w) { w.etcd.processes["http://b"] = Process::silent; }, "retry: etcd's member b"},
      {"3.6 has another learner, which is down",
       [](World& w) {
         w.etcd.member_list[1].is_learner = true;
         w.etcd.processes["http://b"] = Process::stopped;
       },
       "ok"},
      {"3.5 has another learner",
       [](World& w) {
         w.etcd.member_list[1].is_learner = true;
         w.etcd.state.version = "3.5.9";
       },
       "error: etcd has no place"},
  };
  for (const Case& row : cases) {
    World world;
    row.prepare(world);
    EXPECT_TRUE(has_outcome(check_new_follower(world), row.expected)) << row.description;
  }
}

TEST(CheckJoin, NeedsAKnownVersion) {
  for (const auto& [version, is_known] : {std::pair{"3.3.27", false},
                                          {"3.4.0", true},
                                          {"3.7.0", true},
                                          {"3.8.0", false},
                                          {"4.5.0", false},
                                          {"3.5", false}}) {
    World world;
    world.etcd.state.version = version;
    EXPECT_EQ(check_new_follower(world).has_value(), is_known) << version;
  }
}

TEST(CheckJoin, NeedsTlsIfEtcdUsesIt) {
  World world;
  world.etcd.member_list[0].peer_urls = {"https://a"};
  EXPECT_TRUE(has_outcome(check_new_follower(world), "error: etcd's members use TLS"));
  EXPECT_TRUE(check_new_follower(world, "https://follower"));
}

TEST(CheckJoin, WarnsIfEtcdHasOneVoter) {
  for (const std::size_t voters : {1U, 2U}) {
    World world;
    world.etcd.member_list.resize(voters);
    EXPECT_EQ(check_new_follower(world).value().back().starts_with("etcd has one voter"), voters == 1);
  }
}

TEST(Join, AddsTheLearnerOnceAndOnlyToTheDirectorysCluster) {
  const Case cases[] = {
      {"a new directory", [](World& w) { w.state = {}; }, "ok", "add learner"},
      {"a crash before the addition", unchanged, "ok", "add learner"},
      {"a crash after the addition",
       [](World& w) { w.etcd.member_list.push_back({kLearner, "", {kLearnerUrl}, true}); }, "ok"},
      {"a started member has the URL", [](World& w) { w.etcd.member_list[0].peer_urls = {kLearnerUrl}; }, "ok",
       "add learner"},
      {"another member is unstarted", [](World& w) { w.etcd.member_list[0].name.clear(); }, "ok", "add learner"},
      {"a removed learner stays removed", [](World& w) { w.state.learner = kLearner; }, "ok"},
      {"another cluster", [](World& w) { ++w.state.cluster; }, "error: --from is the etcd cluster"},
      {"another URL", [](World& w) { w.state.peer_url = "http://other"; }, "error: the directory belongs to"},
      {"an aborted migration",
       [](World& w) {
         w.save();
         EXPECT_TRUE(mark_given_up(w.files));
       },
       "error: this migration was aborted"},
      {"no member list", [](World& w) { w.etcd.failures["members"] = ErrorCode::io; }, "retry: members failed"},
      {"a stale member list", [](World& w) { w.etcd.before("members", 2, [&w] { w.etcd.erase_member(kLearner); }); },
       "retry: etcd does not list", "add learner"},
  };
  for (const Case& row : cases) {
    SCOPED_TRACE(row.description);
    World world;
    world.etcd.erase_member(std::exchange(world.state.learner, 0));
    row.prepare(world);
    world.save();
    const Result<FollowerState> joined = join(world.etcd, world.files, kLearnerUrl);
    EXPECT_TRUE(has_outcome(joined, row.expected));
    EXPECT_EQ(world.etcd.take_changes(), row.etcd_changes);
    EXPECT_EQ(world.saved().learner, joined ? kLearner : 0);
  }
}

TEST(Join, RemembersAnAdditionUnlessEtcdHasRefusedIt) {
  for (const ErrorCode code : {ErrorCode::io, ErrorCode::busy, ErrorCode::invalid}) {
    World world;
    world.etcd.erase_member(kLearner);
    world.etcd.failures["add_member"] = code;
    EXPECT_FALSE(join(world.etcd, world.files, kLearnerUrl));
    EXPECT_EQ(world.saved().peer_url, code == ErrorCode::invalid ? "" : kLearnerUrl);
  }
}

TEST(CheckLearner, NoticesAPromotionOrRemoval) {
  const Case cases[] = {
      {"a learner, even without a quorum", [](World& w) { w.etcd.leader = 0; }, "ok"},
      {"promoted", [](World& w) { w.etcd.member_list.back().is_learner = false; }, "error: somebody has promoted"},
      {"removed", [](World& w) { w.etcd.erase_member(kLearner); }, "error: the learner was removed"},
      {"replaced at the same URL", [](World& w) { ++w.etcd.member_list.back().id; }, "error: the learner was removed"},
      {"a stale member list",
       [](World& w) {
         w.etcd.before("status", 1, [&w, all = w.etcd.member_list] { w.etcd.member_list = all; });
         w.etcd.erase_member(kLearner);
       },
       "ok"},
      {"etcd is down", [](World& w) { w.etcd.is_down = true; }, "retry: down"},
  };
  for (const Case& row : cases) {
    World world;
    row.prepare(world);
    EXPECT_TRUE(has_outcome(check_learner(world.etcd, world.state), row.expected)) << row.description;
  }
}

TEST(GiveUp, NeverDisarmsTheFenceWhileTheStandbyMayHaveEnded) {
  constexpr const char* kUndone = "disarm alarm, remove 7";
  const Case cases[] = {
      {"the standby follows", unchanged, "ok", kUndone},
      {"the standby has ended", [](World& w) { w.standby.state.phase = Phase::ended; },
       "error: the switch is complete"},
      {"the file knows of the end", [](World& w) { w.state.has_ended = true; }, "error: the switch is complete"},
      {"the end was sent without effect", [](World& w) { w.state.may_have_ended = true; }, "ok", kUndone},
      {"the standby is down before the end was sent", [](World& w) { w.standby.is_down = true; }, "ok", kUndone},
      {"the standby is down after the end was sent",
       [](World& w) { w.standby.is_down = w.state.may_have_ended = true; }, "retry: the switch may be complete"},
      {"the standby is down after it was abandoned",
       [](World& w) {
         w.standby.is_down = w.state.may_have_ended = true;
         w.save();
         EXPECT_TRUE(mark_given_up(w.files));
       },
       "ok", kUndone},
      {"another cluster", [](World& w) { ++w.state.cluster; }, "error: --from is the etcd cluster"},
      {"the learner's id was never saved", [](World& w) { w.state.learner = w.state.seed_index = 0; }, "ok",
       "remove 7"},
      {"the learner is gone", [](World& w) { w.etcd.erase_member(kLearner); }, "ok", "disarm alarm"},
  };
  for (const Case& row : cases) {
    SCOPED_TRACE(row.description);
    World world;
    row.prepare(world);
    world.save();
    EXPECT_TRUE(has_outcome(give_up(world.etcd, world.standby, world.files), row.expected));
    EXPECT_EQ(world.etcd.take_changes(), row.etcd_changes);
  }
}

TEST(GiveUp, AbandonsTheStandbyAndTheDirectoryBeforeItChangesEtcd) {
  for (const bool has_seed : {false, true}) {
    World world;
    world.state.seed_index = has_seed ? 4 : 0;
    world.save();
    world.etcd.is_down = true;
    EXPECT_FALSE(give_up(world.etcd, world.standby, world.files));
    EXPECT_EQ(world.standby.take_changes(), has_seed ? "abandon" : "");
    EXPECT_TRUE(world.saved().is_given_up);
  }
}

TEST(GiveUp, SaysHowToRestoreAQuorumThatTheFenceHasRemoved) {
  for (const bool has_fenced : {false, true}) {
    World world;
    world.state.last_member = has_fenced ? "a" : "";
    world.save();
    world.etcd.leader = 0;
    EXPECT_EQ(give_up(world.etcd, world.standby, world.files).error().text.contains("--force-new-cluster"), has_fenced);
  }
}

}  // namespace
}  // namespace quorate::etcd::follow::test
