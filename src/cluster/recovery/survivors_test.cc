#include "cluster/recovery/survivors.h"

#include <algorithm>

#include <gtest/gtest.h>

namespace quorate::cluster {
namespace {

/// Of four voters, n1 and n2 are lost. n4 has the longer log.
class SurvivorsTest : public ::testing::Test {
 protected:
  static Survey survivor(std::uint64_t number) {
    Survey survey{.cluster = ClusterId(100), .node = NodeId(number), .name = "n" + std::to_string(number)};
    LogCopy log{.last = {LogIndex(number), Term(2)}};
    for (std::uint64_t other = 1; other <= 4; ++other) {
      survey.members.push_back({.node = NodeId(other), .name = "n" + std::to_string(other), .is_linked = other >= 3});
      log.membership.voters.emplace_back(other);
    }
    survey.logs.push_back({log, GroupId(1), "etcd"});
    return survey;
  }

  /// Returns the receivers, with a star if the leader confirms the rights, and then the result. A member that accepts a
  /// step restarts at once.
  std::string advance() {
    std::string text;
    const auto deliver = [&](NodeId receiver, Rights rights, const group::QuorumRecovery& recovery) -> Status {
      Survey& own = *std::ranges::find(surveys, receiver, &Survey::node);
      text += own.name + (rights == Rights::linearizable ? "* " : " ");
      QUORATE_TRY(check_recovery(own, own.recovery, recovery, rights));
      own.cluster = recovery.cluster;
      own.recovery = recovery;
      return {};
    };
    const Status advanced = advance_recovery(std::vector(surveys), survivors, lost, deliver);
    return text + (advanced ? "done" : advanced.error().without_advice());
  }
  /// The member gets the entry that the source has appended.
  static void follow_source(Survey& survey) {
    Survey::Log& log = survey.logs.front();
    log.last = {LogIndex(5), Term(2)};
    log.membership = survey.recovery->configuration_of(survey.recovery->sources.front()).membership;
    log.has_leader = true;
  }

  std::vector<Survey> surveys{survivor(3), survivor(4)};
  std::vector<NodeId> survivors{NodeId(3), NodeId(4)};
  std::vector<NodeId> lost{NodeId(1), NodeId(2)};
};

TEST_F(SurvivorsTest, AreFrozenAndReleasedAndThenFollowTheLongestLog) {
  EXPECT_EQ(advance(), "n3 n4 the survivors restart with a new cluster ID");
  EXPECT_EQ(advance(), "n3 n4 the survivors restart from the most recent logs");
  EXPECT_EQ(surveys[0].recovery->sources.at(0).node, NodeId(4));
  follow_source(surveys[1]);
  surveys[0].logs[0].has_leader = true;
  EXPECT_EQ(advance(), "n3 has not caught up with the new leaders") << "it lacks the source's entry";
  follow_source(surveys[0]);
  EXPECT_EQ(advance(), "done");

  surveys[1].logs[0].has_leader = false;
  EXPECT_EQ(advance(), "n4 has not caught up with the new leaders");
  surveys[0].members[3].is_linked = false;
  EXPECT_EQ(advance(), "n3 has not caught up with the new leaders");
}

TEST_F(SurvivorsTest, MustAllRespond) {
  surveys.pop_back();
  EXPECT_EQ(advance(), "1 of 2 survivors have restarted");
}

TEST_F(SurvivorsTest, GetNoStepAfterTheFirstRefusal) {
  surveys[0].members[3].is_linked = false;
  EXPECT_EQ(advance(), "n3 n3 reaches no other survivor");
}

TEST_F(SurvivorsTest, WithALeaderLetItConfirmTheRights) {
  surveys[1].logs[0].has_leader = true;
  EXPECT_EQ(advance(), "n3 n4* the survivors restart with a new cluster ID");
}

TEST_F(SurvivorsTest, FindTheLostMembersByNameOrId) {
  const LostMembers found = find_lost_members(surveys, "n2,n7,1").value();
  EXPECT_EQ(found.nodes, lost);
  EXPECT_EQ(found.unknown, std::vector<std::string>{"n7"});
  surveys[1].members[0].name = "n2";
  EXPECT_EQ(find_lost_members(surveys, "n2").error().without_advice(), "several nodes are named n2");
}

TEST_F(SurvivorsTest, NameAMemberByItsIdOnlyIfNoneKnowsItsName) {
  const std::vector nodes{NodeId(2), NodeId(1), NodeId(9)};
  surveys[0].members[0].name = "1";
  surveys[1].members[1].name = "2";
  EXPECT_EQ(surveyed_names(surveys, nodes), "n1,n2");
  surveys[0].members[1].name = "2";
  EXPECT_EQ(surveyed_names(surveys, nodes), "2,n1");
}

}  // namespace
}  // namespace quorate::cluster
