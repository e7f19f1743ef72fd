#include "cluster/recovery/recovery_step.h"

#include <gtest/gtest.h>

namespace quorate::cluster {
namespace {

using group::QuorumRecovery;

/// Five voters and the learner n6. At first n1, n2 and n3 are lost, and n5 has the longest log.
class RecoveryStepTest : public ::testing::Test {
 protected:
  static Survey member(std::uint64_t number, std::uint64_t last) {
    Survey survey{.cluster = ClusterId(100),
                  .node = NodeId(number),
                  .name = "n" + std::to_string(number),
                  .used_range_ids = last};
    for (std::uint64_t other = 1; other <= 6; ++other) {
      survey.members.push_back(
          {NodeId(other), "n" + std::to_string(other), "url", {}, false, other >= 4 || other == number});
    }
    const LogCopy log{.last = {LogIndex(last), Term(2)},
                      .committed = LogIndex(5),
                      .lineage = {{{LogIndex(1), LogIndex(last), Term(2), 77}}},
                      .membership = {nodes({1, 2, 3, 4, 5}), {}, nodes({6})}};
    survey.logs.push_back({log, GroupId(1), "etcd"});
    return survey;
  }
  static std::vector<NodeId> nodes(const std::vector<std::uint64_t>& numbers) {
    return std::vector<NodeId>(numbers.begin(), numbers.end());
  }
  static bool accepts(const Survey& own, const std::optional<QuorumRecovery>& stored, const QuorumRecovery& wanted,
                      Rights rights = Rights::local) {
    return check_recovery(own, stored, wanted, rights).has_value();
  }
  RecoveryStep step() const { return plan_recovery_step(surveys, lost).value().value(); }
  std::string refusal() const {
    const Result<std::optional<RecoveryStep>> planned = plan_recovery_step(surveys, lost);
    return planned ? (*planned ? "a step" : "no step") : planned.error().without_advice();
  }
  /// The first `count` surveys show that they have taken `recovery`.
  void deliver(const QuorumRecovery& recovery, std::size_t count = 3) {
    for (std::size_t i = 0; i < count; ++i) {
      EXPECT_TRUE(accepts(surveys[i], surveys[i].recovery, recovery));
      surveys[i].cluster = recovery.cluster;
      surveys[i].recovery = group::decode_quorum_recovery(group::encode_quorum_recovery(recovery));
    }
  }

  std::vector<Survey> surveys{member(4, 8), member(5, 9), member(6, 7)};
  std::vector<NodeId> lost = nodes({1, 2, 3});
};

TEST_F(RecoveryStepTest, FreezesAllSurvivorsBeforeItChoosesTheSource) {
  const QuorumRecovery frozen = step().recovery;
  EXPECT_TRUE(frozen.is_frozen() && frozen.covers(ClusterId(100)) && !frozen.covers(ClusterId(99)));
  EXPECT_EQ(frozen.lost, lost);
  EXPECT_EQ(frozen.used_range_ids, 9U);
  deliver(frozen, 2);
  EXPECT_EQ(step().recovery, frozen);
  EXPECT_EQ(step().receivers, nodes({6}));

  surveys[2] = member(6, 10);  // a lost leader has sent it more
  surveys[2].used_range_ids = 9;
  surveys[2].cluster = frozen.cluster;
  surveys[2].recovery = frozen;
  const QuorumRecovery released = step().recovery;
  ASSERT_EQ(released.sources.size(), 1U);
  const consensus::Configuration forced = released.configuration_of(released.sources.front());
  EXPECT_EQ(forced.membership, (consensus::Membership{nodes({6}), {}, nodes({4, 5})}));
  EXPECT_TRUE(forced.member_urls[0].will_vote && !forced.member_urls[2].will_vote);
  EXPECT_FALSE(released.allows_campaign(GroupId(1), {LogIndex(10), Term(2)}));
  EXPECT_FALSE(released.allows_campaign(GroupId(1), {LogIndex(20), Term(1)}));
  EXPECT_TRUE(released.allows_campaign(GroupId(1), {LogIndex(11), Term(2)}));
}

TEST_F(RecoveryStepTest, ContinuesWithTheSourcesThatOneSurvivorHasAccepted) {
  deliver(step().recovery);
  const QuorumRecovery released = step().recovery;
  deliver(released, 1);
  surveys[0].logs[0].last.index = LogIndex(12);
  EXPECT_EQ(step().recovery, released);
  EXPECT_EQ(step().receivers, nodes({5, 6}));

  QuorumRecovery other = released;
  other.sources[0] = {GroupId(1), NodeId(4), surveys[0].logs[0].last};
  EXPECT_FALSE(accepts(surveys[0], released, other));
}

TEST_F(RecoveryStepTest, AMemberAcceptsSourcesOnlyIfItIsFrozenWithThePlannedLog) {
  const Survey unfrozen = surveys[0];
  const QuorumRecovery frozen = step().recovery;
  deliver(frozen);
  const QuorumRecovery released = step().recovery;
  EXPECT_FALSE(accepts(unfrozen, frozen, released)) << "it has not restarted yet";
  surveys[0].logs[0].last.index = LogIndex(10);
  EXPECT_FALSE(accepts(surveys[0], frozen, released));
  surveys[1].logs[0].last.index = LogIndex(8);
  EXPECT_FALSE(accepts(surveys[1], frozen, released));
  EXPECT_FALSE(accepts(surveys[2], released, frozen));
}

TEST_F(RecoveryStepTest, AMemberRefusesAFreezeWhileItHasALinkToALostOne) {
  const QuorumRecovery frozen = step().recovery;
  surveys[0].members[0].is_linked = true;
  EXPECT_FALSE(accepts(surveys[0], std::nullopt, frozen));
  EXPECT_FALSE(accepts(member(1, 9), std::nullopt, frozen));
  EXPECT_EQ(refusal(), "n1 is up, so it is not lost");
}

TEST_F(RecoveryStepTest, AMemberThatIsCutOffCannotBeRecoveredAlone) {
  const QuorumRecovery frozen = step().recovery;
  QuorumRecovery alone = frozen;
  alone.survivors.resize(1);
  alone.lost = nodes({1, 2, 3, 5, 6});
  Survey cut_off = surveys[0];
  cut_off.members[4].is_linked = cut_off.members[5].is_linked = false;
  EXPECT_FALSE(accepts(cut_off, std::nullopt, alone));
  EXPECT_FALSE(accepts(cut_off, std::nullopt, frozen)) << "it reaches none of the alleged survivors";
  cut_off.members[4].has_other_cluster_id = true;
  EXPECT_TRUE(accepts(cut_off, std::nullopt, frozen)) << "n5 may be frozen already";
}

TEST_F(RecoveryStepTest, AMemberAcceptsSourcesOnlyOnceItHasSeenTheOthersFrozen) {
  const QuorumRecovery frozen = step().recovery;
  deliver(frozen);
  const QuorumRecovery released = step().recovery;
  Survey& own = surveys[0];
  own.members[5].is_linked = false;
  EXPECT_TRUE(accepts(own, frozen, released)) << "n6 may be restarting";
  own.members[5].has_other_cluster_id = true;
  EXPECT_FALSE(accepts(own, frozen, released)) << "n6 has not accepted the caller";
  own.members[5].has_other_cluster_id = own.members[4].is_linked = false;
  EXPECT_FALSE(accepts(own, frozen, released));
}

TEST_F(RecoveryStepTest, AMemberChecksThatNoOtherIsLeftOutAndAsksItsLeaderForRights) {
  const QuorumRecovery frozen = step().recovery;
  QuorumRecovery partial = frozen;
  partial.lost.pop_back();
  EXPECT_FALSE(accepts(surveys[0], std::nullopt, partial));
  QuorumRecovery of_all_clusters = frozen;
  of_all_clusters.former_cluster_ids = UINT64_MAX;
  EXPECT_FALSE(accepts(surveys[0], std::nullopt, of_all_clusters));
  surveys[0].logs[0].has_leader = true;
  EXPECT_FALSE(accepts(surveys[0], std::nullopt, frozen));
  EXPECT_TRUE(accepts(surveys[0], std::nullopt, frozen, Rights::linearizable));
}

TEST_F(RecoveryStepTest, DoesNotSpreadTheUrlsThatOneMemberHasAccepted) {
  QuorumRecovery forged = step().recovery;
  forged.survivors[1].urls = "elsewhere";
  deliver(forged, 1);
  EXPECT_EQ(step().recovery.survivors[1].urls, "url");
  EXPECT_EQ(step().receivers, nodes({4, 5, 6}));
}

TEST_F(RecoveryStepTest, AMemberThatRunsWithAnEmptyDiskIsLost) {
  surveys.push_back(member(3, 0));
  EXPECT_EQ(step().recovery.lost, lost);
  lost.pop_back();
  EXPECT_NE(refusal().find("no response from n3"), std::string::npos);
}

TEST_F(RecoveryStepTest, TheNumbersOfAStrangerDoNotPreventTheNextRecovery) {
  QuorumRecovery forged = step().recovery;
  forged.former_cluster_ids = 100U << 20;
  forged.cluster = ClusterId(100 + forged.former_cluster_ids);
  forged.used_range_ids = kRangeIdsPerKeySpace / 2 - 1;
  deliver(forged, 1);
  const QuorumRecovery next = step().recovery;
  EXPECT_LT(next.used_range_ids, kRangeIdsPerKeySpace / 50);
  EXPECT_TRUE(accepts(surveys[0], forged, next));
  EXPECT_TRUE(accepts(surveys[1], std::nullopt, next, Rights::linearizable));
}

TEST_F(RecoveryStepTest, SaysWhetherTheSourceHasAppliedItsLog) {
  EXPECT_FALSE(step().groups[0].is_applied);
  surveys[1].logs[0].applied = LogIndex(9);
  EXPECT_TRUE(step().groups[0].is_applied);
}

TEST_F(RecoveryStepTest, DoesNothingWhileAQuorumRuns) {
  lost = nodes({1, 2});
  surveys[0].members[2].is_linked = true;  // n3 runs, but the operator cannot reach it
  EXPECT_EQ(refusal(), "no step");
  surveys.push_back(member(3, 8));
  surveys.back().logs[0].is_untrusted = true;
  EXPECT_EQ(refusal(), "a step") << "its repair would wait for the lost voters";
}

TEST_F(RecoveryStepTest, NeedsEachMemberThatIsNotLost) {
  surveys.pop_back();
  surveys[0].members[5].is_linked = surveys[1].members[5].is_linked = false;
  EXPECT_EQ(refusal(), "the cluster has lost its quorum, and there is no response from n6, or their disks are empty");
  lost.emplace_back(6);
  surveys[0].objection = "is quarantined";
  EXPECT_EQ(refusal(), "n4 cannot take part in a recovery: it is quarantined");
}

TEST_F(RecoveryStepTest, RefusesToDropACommittedEntry) {
  surveys[0].logs[0].lineage.runs[0].checksum = 78;
  EXPECT_EQ(refusal(), "n5 and n4 have different histories of etcd");
  surveys[0] = member(4, 8);
  surveys[0].logs[0].committed = LogIndex(10);
  EXPECT_EQ(refusal(), "n5 and n4 have different histories of etcd");
  surveys[0] = member(4, 8);
  surveys[1].logs[0].is_damaged = true;
  EXPECT_EQ(refusal(), "n5 has the most recent log of etcd, but it is damaged");
  surveys[0] = member(4, 9);
  EXPECT_EQ(step().groups[0].source.node, NodeId(4));
  surveys[2].cluster = ClusterId(5000);
  EXPECT_EQ(refusal(), "n6 and n4 belong to different clusters");
}

TEST_F(RecoveryStepTest, RefusesASourceThatWouldLoseAnElection) {
  Survey::Log& other = surveys[0].logs[0];
  other.committed = LogIndex(3);
  other.last = {LogIndex(4), Term(3)};
  other.lineage = {{{LogIndex(1), LogIndex(3), Term(2), 77}, {LogIndex(4), LogIndex(4), Term(3), 78}}};
  EXPECT_EQ(refusal(), "n5 and n4 have different histories of etcd");
}

TEST_F(RecoveryStepTest, ALostMemberThatReturnsTakesPartOnlyUntilTheSourcesAreChosen) {
  const QuorumRecovery frozen = step().recovery;
  deliver(frozen);
  const QuorumRecovery released = step().recovery;
  surveys.push_back(member(3, 20));
  EXPECT_EQ(refusal(), "n3 is up, so it is not lost");
  lost = nodes({1, 2});
  EXPECT_TRUE(step().recovery.has_survivor(NodeId(3)) && step().recovery.cluster > frozen.cluster);
  EXPECT_TRUE(step().recovery.covers(ClusterId(100)));

  deliver(released, 1);
  lost = nodes({1, 2, 3});
  EXPECT_EQ(step().recovery, released);
}

}  // namespace
}  // namespace quorate::cluster
