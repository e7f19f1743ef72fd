#include "simulator/play/playground.h"

#include <algorithm>

#include <gtest/gtest.h>

#include "consensus/protocols/protocols.h"
#include "simulator/scenarios/catalogue.h"
#include "tests/model/async_copy/async_copy.h"

namespace quorate::play {
namespace {

using consensus::Role;
using scenarios::NodeEvent;

const consensus::Protocol& raft() { return *protocols::find("raft"); }

NodeId leader_of(const Playground& playground) {
  for (const NodeId node : playground.cluster().node_ids()) {
    if (playground.cluster().is_alive(node) && playground.cluster().core(node).status().role == Role::leader) {
      return node;
    }
  }
  return {};
}

void step_until_led(Playground& playground, NodeId not_by = {}) {
  for (int i = 0; i < 2000; ++i) {
    if (const NodeId leader = leader_of(playground); !leader.is_none() && leader != not_by) {
      return;
    }
    ASSERT_TRUE(playground.step());
  }
  FAIL() << "nobody leads";
}

void take_steps(Playground& playground, int count) {
  for (int i = 0; i < count && playground.step(); ++i) {
  }
}

std::string name(NodeId node) { return scenarios::name_of(node); }

/// Everything that happened, as text.
std::string reported(Playground& playground, int steps) {
  std::string text;
  for (int i = 0; i < steps && playground.step(); ++i) {
    text += std::to_string(playground.last_step().at.count()) + " " + playground.last_step().cause + "\n";
    for (const NodeEvent& event : playground.last_step().node_events) {
      text += "  " + line_of(event) + "\n";
    }
  }
  return text;
}

TEST(Playground, EqualSeedsAndActionsGiveEqualRuns) {
  for (const consensus::Protocol* protocol : protocols::all()) {
    Playground one(*protocol, 7, 5);
    Playground other(*protocol, 7, 5);
    EXPECT_EQ(reported(one, 300), reported(other, 300));
    for (Playground* playground : {&one, &other}) {
      playground->act("write n1 x");
      playground->act("power n2");
    }
    EXPECT_EQ(reported(one, 300), reported(other, 300));
    Playground third(*protocol, 8, 5);
    ASSERT_TRUE(third.step());
    third.act("write n1 x");
    Playground fourth(*protocol, 9, 5);
    ASSERT_TRUE(fourth.step());
    fourth.act("write n1 x");
    EXPECT_NE(reported(third, 300), reported(fourth, 300));
  }
}

TEST(Playground, CommitsAWriteThatAFollowerForwards) {
  Playground playground(raft(), 1, 3);
  step_until_led(playground);
  take_steps(playground, 60);
  const NodeId leader = leader_of(playground);
  playground.act("write " + name(NodeId(leader.value() % 3 + 1)) + " x");
  take_steps(playground, 60);
  const auto& committed = playground.cluster().committed();
  EXPECT_TRUE(std::ranges::any_of(committed, [](const auto& one) { return one.second.payload.view() == "x"; }));
}

TEST(Playground, PowerLossTakesUnsyncedWritesAndACrashDoesNot) {
  for (const bool loses_power : {true, false}) {
    Playground playground(raft(), 1, 3);
    step_until_led(playground);
    take_steps(playground, 60);
    const NodeId leader = leader_of(playground);
    playground.act("hang " + name(leader));
    playground.act("write " + name(leader) + " x");
    EXPECT_GT(playground.cluster().unconfirmed(leader), 0U);
    const std::size_t entries = playground.cluster().written(leader).log.size();
    playground.act((loses_power ? "power " : "crash ") + name(leader));
    EXPECT_EQ(playground.cluster().durable(leader).log.size(), loses_power ? entries - 1 : entries);
  }
}

TEST(Playground, AnotherNodeLeadsAfterTheLeaderIsCutOff) {
  Playground playground(raft(), 3, 5);
  step_until_led(playground);
  const NodeId leader = leader_of(playground);
  for (const NodeId node : playground.cluster().node_ids()) {
    if (node != leader) {
      playground.act("cut " + name(leader) + " " + name(node));
    }
  }
  step_until_led(playground, leader);
  EXPECT_TRUE(playground.cluster().violations().empty());
}

// A new member gets the log first. Once it is a voter, the old leader can be removed.
TEST(Playground, AMemberJoinsAndAnotherOneLeaves) {
  for (const char* name_of_protocol : {"raft", "multipaxos", "zab"}) {
    SCOPED_TRACE(name_of_protocol);
    Playground playground(*protocols::find(name_of_protocol), 2, 3);
    step_until_led(playground);
    playground.act("add");
    take_steps(playground, 300);
    const NodeId leader = leader_of(playground);
    ASSERT_FALSE(leader.is_none());
    EXPECT_TRUE(playground.cluster().core(leader).status().membership.is_voter(NodeId(4)));
    playground.act("remove " + name(leader));
    take_steps(playground, 400);
    EXPECT_TRUE(playground.is_removed(leader));
    EXPECT_FALSE(playground.cluster().is_alive(leader));
    playground.act("restart " + name(leader));
    EXPECT_FALSE(playground.cluster().is_alive(leader));
    step_until_led(playground);
    const NodeId next = leader_of(playground);
    EXPECT_EQ(playground.cluster().core(next).status().membership.voters.size(), 3U);
    playground.act("write " + name(next) + " x");
    take_steps(playground, 100);
    const auto& committed = playground.cluster().committed();
    EXPECT_TRUE(std::ranges::any_of(committed, [](const auto& one) { return one.second.payload.view() == "x"; }));
    EXPECT_TRUE(playground.cluster().violations().empty());
  }
}

TEST(Playground, TwoMembersJoinThroughTheJointState) {
  Playground playground(raft(), 2, 3);
  step_until_led(playground);
  playground.act("add 2");
  take_steps(playground, 300);
  EXPECT_TRUE(playground.cluster().trace_points().contains("raft.joint_state_left"));
  EXPECT_EQ(playground.cluster().core(NodeId(5)).status().membership.voters.size(), 5U);
}

TEST(Playground, SteadyDelaysAddUp) {
  const auto virtual_ms_of = [](const std::string& mode, const std::string& writes) {
    Playground playground(raft(), 1, 3);
    take_steps(playground, 1);
    playground.act("steady");
    playground.act("expire n1");
    take_steps(playground, 60);
    playground.act(mode);
    playground.act(writes);
    const Duration begin = playground.last_step().at;
    for (int i = 0; i < 200 && playground.cluster().committed().rbegin()->second.payload.view() != "z"; ++i) {
      take_steps(playground, 1);
    }
    return std::chrono::duration<double, std::milli>(playground.last_step().at - begin).count();
  };
  EXPECT_EQ(virtual_ms_of("serial", "write n1 z"), 3);
  EXPECT_EQ(virtual_ms_of("go", "write n1 z"), 2);
  EXPECT_EQ(virtual_ms_of("go", "queue n1 x y z"), 6);
  EXPECT_EQ(virtual_ms_of("go", "write n1 x y z"), 2);
}

TEST(Playground, RandomActionsBreakNoRule) {
  const std::vector<std::string> actions = {
      "write n# x=1 y=2", "queue n# x=3 y=4", "compact n#", "compact n#", "crash n#", "power n#",   "restart n#",
      "restart n#",       "restart n#",       "remove n#",  "add 2",      "serial",   "wait #00000"};
  for (const consensus::Protocol* protocol : protocols::all()) {
    for (std::uint64_t seed = 1; seed <= 20; ++seed) {
      Playground playground(*protocol, seed, 3);
      scenarios::Random random(seed);
      for (int i = 0; i < 60; ++i) {
        take_steps(playground, static_cast<int>(random.uniform(30)));
        std::string action = actions[random.uniform(actions.size())];
        std::ranges::replace(action, '#', static_cast<char>('1' + random.uniform(4)));
        playground.act(action);
      }
      EXPECT_EQ(playground.cluster().violations(), std::vector<std::string>()) << protocol->name() << " " << seed;
    }
  }
}

TEST(Playground, AnAdversaryThatOnlyDelaysPreventsEveryDecision) {
  for (const consensus::Protocol* protocol : protocols::all()) {
    SCOPED_TRACE(std::string(protocol->name()));
    Playground playground(*protocol, 1, 3);
    ASSERT_TRUE(playground.step());
    playground.act("adversary");
    playground.act("write n1 a");
    playground.act("write n3 b");
    const auto has_decided = [&] {
      return !playground.cluster().committed().empty() || !playground.cluster().decided().empty();
    };
    take_steps(playground, 3000);
    EXPECT_FALSE(has_decided());
    playground.act("adversary");
    take_steps(playground, 300);
    EXPECT_TRUE(has_decided());
  }
}

TEST(Playground, AnImpossibleActionIsAStepWithoutEffect) {
  Playground playground(raft(), 1, 3);
  take_steps(playground, 5);
  for (const char* action : {"", "crash", "crash n9", "crash n0", "crash nx", "restart n1", "cut n1 n1", "cut n1 n7",
                             "drop 99999", "write n1", "write n9 x", "go on", "add n4", "remove n9", "remove",
                             "nodes 4", "preload n1 x", "expire n1 n2 n3"}) {
    playground.act(action);
    ASSERT_EQ(playground.last_step().node_events.size(), 1U) << action;
    EXPECT_EQ(playground.last_step().node_events.front().text, "This is not possible now.");
  }
}

// Every scenario can be played in small steps, and the user can take over in the middle or at the end.
TEST(Playground, PlaysEveryScenarioAndGoesOnFreely) {
  for (const EmbeddedText& scenario : scenarios::scenario_texts()) {
    const consensus::Protocol* protocol = protocols::find(scenario.folder);
    if (scenario.folder == async_copy::protocol().name()) {
      protocol = &async_copy::protocol();
    }
    SCOPED_TRACE(std::string(scenario.folder) + " " + std::string(scenario.name));
    ASSERT_NE(protocol, nullptr);
    int steps = 0;
    {
      Playground playground(*protocol, scenario);
      while (playground.step()) {
        ASSERT_LT(++steps, 20'000);
      }
      EXPECT_GT(steps, 0);
      EXPECT_EQ(playground.cluster().violations().empty(), protocol->cores.commits_by_quorum);
    }
    for (const int taken : {steps / 2, steps}) {
      Playground playground(*protocol, scenario);
      take_steps(playground, taken);
      playground.act("go");
      playground.act("crash n1");
      take_steps(playground, 200);
      playground.act("restart n1");
      take_steps(playground, 200);
    }
  }
}

}  // namespace
}  // namespace quorate::play
