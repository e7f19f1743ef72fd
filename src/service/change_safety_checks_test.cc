#include "service/change_safety_checks.h"

#include <algorithm>
#include <set>

#include <gtest/gtest.h>

#include "consensus/contract/membership_codec.h"

namespace quorate::service {
namespace {

using Kind = MemberChange::Kind;

/// A leader's view: voters 1, 2, 3 and learner 9, all started and connected, and everything committed is on every
/// member.
class MemberPlanTest : public ::testing::Test {
 protected:
  MemberPlanTest() {
    view_ = {
        .membership = {.voters = {NodeId(1), NodeId(2), NodeId(3)}, .outgoing_voters = {}, .learners = {NodeId(9)}},
        .commit = LogIndex(1000),
        .member_urls = {{NodeId(1), "http://a:1"},
                        {NodeId(2), "http://b:1"},
                        {NodeId(3), "http://c:1,http://c:2"},
                        {NodeId(9), "http://i:1"}},
        .progress = {{NodeId(2), LogIndex(1000)}, {NodeId(3), LogIndex(1000)}, {NodeId(9), LogIndex(1000)}},
        .has_started = [this](NodeId node) { return !not_started_.contains(node); },
        .is_linked = [this](NodeId node) { return !cut_off_.contains(node); },
        .is_steady = [this](NodeId node) { return !cut_off_.contains(node) && !just_linked_.contains(node); },
        .is_gone = [this](NodeId node) { return gone_.contains(node); }};
  }

  MemberPlan plan(const MemberChange& change) { return plan_member_change(change, view_); }
  Outcome refusal(const MemberChange& change) { return plan(change).refusal; }
  void be_alone() {
    view_.membership = {.voters = {NodeId(1)}, .outgoing_voters = {}, .learners = {}};
    view_.progress.clear();
  }

  static MemberChange add(std::uint64_t node, const char* urls) {
    return {.kind = Kind::add, .node = NodeId(node), .urls = urls};
  }
  static MemberChange of(Kind kind, std::uint64_t node) { return {.kind = kind, .node = NodeId(node)}; }

  std::set<NodeId> not_started_;
  std::set<NodeId> cut_off_;
  std::set<NodeId> just_linked_;
  std::set<NodeId> gone_;
  MemberView view_;
};

/// Another group with these voters. The other members of 1, 2, 3 and 9 are its learners.
FollowingGroup group_of(std::vector<NodeId> voters) {
  FollowingGroup group;
  group.status.leader = voters.front();
  group.status.membership.learners = {NodeId(1), NodeId(2), NodeId(3), NodeId(9)};
  std::erase_if(group.status.membership.learners, [&](NodeId node) { return std::ranges::count(voters, node) != 0; });
  group.status.membership.voters = std::move(voters);
  return group;
}

TEST_F(MemberPlanTest, AVoterStaysWhileAnotherGroupNeedsIt) {
  const MemberChange set{.kind = Kind::set, .voters = {NodeId(1), NodeId(3)}};
  view_.following = {group_of({NodeId(1), NodeId(2), NodeId(3)}), group_of({NodeId(1), NodeId(2)})};
  EXPECT_EQ(refusal(of(Kind::remove, 2)), Outcome::unhealthy_cluster);
  EXPECT_EQ(refusal(set), Outcome::unhealthy_cluster);
  EXPECT_EQ(refusal(of(Kind::remove, 3)), Outcome::ok);
  EXPECT_EQ(refusal(of(Kind::remove, 9)), Outcome::ok);
  view_.is_strict = false;
  EXPECT_EQ(refusal(of(Kind::remove, 2)), Outcome::ok);
}

TEST_F(MemberPlanTest, ADemotedVoterStaysALearnerAndItsSuccessorVotes) {
  const MemberChange demote{.kind = Kind::demote, .node = NodeId(2), .successor = NodeId(9)};
  EXPECT_EQ(decode_member_change(encode_member_change(demote).view()), demote);
  view_.member_urls[1].will_vote = true;  // the last change has promoted it
  const MemberPlan next = plan(demote);
  EXPECT_EQ(next.refusal, Outcome::ok);
  EXPECT_EQ(next.target.voters, (std::vector{NodeId(1), NodeId(3), NodeId(9)}));
  EXPECT_EQ(next.target.learners, std::vector{NodeId(2)});
  EXPECT_FALSE(next.member_urls[1].will_vote);
  EXPECT_TRUE(has_happened(demote, next.target));
  view_.progress[2].match = LogIndex(1);
  EXPECT_EQ(refusal(demote), Outcome::learner_not_ready);
  cut_off_ = {NodeId(3)};
  EXPECT_EQ(refusal(of(Kind::demote, 2)), Outcome::unhealthy_cluster);
}

TEST_F(MemberPlanTest, ADisabledServiceKeepsAQuorumOfItsVoters) {
  view_.disabled.emplace_back().status.membership = view_.membership;
  EXPECT_EQ(refusal(of(Kind::remove, 3)), Outcome::ok);
  view_.membership.voters = {NodeId(1), NodeId(2)};
  EXPECT_EQ(refusal(of(Kind::remove, 2)), Outcome::member_is_needed);
  view_.is_strict = false;
  EXPECT_EQ(refusal(of(Kind::remove, 2)), Outcome::ok);
  view_.is_strict = true;
  view_.membership.voters = {NodeId(1), NodeId(4), NodeId(5)};
  EXPECT_EQ(refusal(of(Kind::remove, 1)), Outcome::ok) << "its quorum is lost already";
}

TEST_F(MemberPlanTest, AServiceKeepsTheMembersThatItNeedsAndTakesAnyLearner) {
  const MemberChange learner{.kind = Kind::add_learner, .node = NodeId(5), .max_learners = 1, .urls = "http://e:1"};
  cut_off_ = {NodeId(9)};
  just_linked_ = {NodeId(3)};
  EXPECT_EQ(refusal(learner), Outcome::too_many_learners);
  view_.needs = [](NodeId node) {
    return node == NodeId(9) || node.is_none() ? std::optional<std::string>("why") : std::nullopt;
  };
  EXPECT_EQ(refusal(learner), Outcome::ok);
  EXPECT_EQ(plan(of(Kind::remove, 9)).reason, "why");
  EXPECT_EQ(refusal({.kind = Kind::replace, .node = NodeId(5), .urls = "http://e:1", .replaced = NodeId(9)}),
            Outcome::member_is_needed);
  EXPECT_EQ(refusal({.kind = Kind::set, .voters = {NodeId(1)}}), Outcome::member_is_needed);
  EXPECT_EQ(refusal({.kind = Kind::set, .voters = {NodeId(1), NodeId(2)}}), Outcome::ok);
}

TEST_F(MemberPlanTest, ALostVoterStaysIfAnotherGroupCouldNotFollow) {
  cut_off_ = {NodeId(2)};
  view_.following = {group_of({NodeId(1), NodeId(2), NodeId(3)})};
  EXPECT_EQ(refusal(of(Kind::remove, 2)), Outcome::ok);
  view_.following.front().status.leader = NodeId();
  EXPECT_EQ(refusal(of(Kind::remove, 2)), Outcome::unhealthy_cluster);
  view_.following = {group_of({NodeId(1), NodeId(2)})};
  EXPECT_EQ(refusal(of(Kind::remove, 2)), Outcome::unhealthy_cluster);
}

TEST_F(MemberPlanTest, AGroupThatIsInStepCanLoseOneOfTwoVoters) {
  view_.membership = group_of({NodeId(1), NodeId(2)}).status.membership;
  view_.following = {group_of({NodeId(1), NodeId(2)})};
  EXPECT_EQ(refusal(of(Kind::remove, 2)), Outcome::ok);
  view_.following.front().status.is_changing_members = true;
  EXPECT_EQ(refusal(of(Kind::remove, 2)), Outcome::unhealthy_cluster);
}

TEST_F(MemberPlanTest, AVoterWhoseWeightIsNeededLeavesOnlyWithASuccessor) {
  view_.following = {group_of({NodeId(1), NodeId(2), NodeId(3)})};
  view_.following.front().status.membership.weights = {{0, NodeId(1), 1}, {0, NodeId(2), 2}, {0, NodeId(3), 1}};
  EXPECT_EQ(refusal(of(Kind::remove, 3)), Outcome::ok);
  EXPECT_EQ(refusal(of(Kind::remove, 2)), Outcome::unhealthy_cluster);
  view_.membership = group_of({NodeId(1), NodeId(2), NodeId(3), NodeId(9)}).status.membership;
  EXPECT_EQ(refusal(of(Kind::remove, 2)), Outcome::ok);
}

TEST_F(MemberPlanTest, ANewMemberTakesThePlaceOfALostOneInOneStep) {
  const auto replace = [](std::uint64_t lost, const char* urls) {
    return MemberChange{.kind = Kind::replace, .node = NodeId(5), .urls = urls, .replaced = NodeId(lost)};
  };
  EXPECT_EQ(decode_member_change(encode_member_change(replace(2, "http://b:1")).view()), replace(2, "http://b:1"));
  EXPECT_EQ(refusal(replace(2, "http://b:1")), Outcome::peer_url_exists) << "it is not lost";
  cut_off_ = {NodeId(2), NodeId(9)};
  just_linked_ = {NodeId(3)};
  EXPECT_EQ(refusal(replace(2, "http://c:1")), Outcome::peer_url_exists);
  const MemberPlan next = plan(replace(2, "http://b:1"));
  EXPECT_EQ(next.refusal, Outcome::ok);
  EXPECT_EQ(next.target.voters, (std::vector{NodeId(1), NodeId(3)}));
  EXPECT_EQ(next.member_urls[3], (consensus::MemberUrls{NodeId(5), "http://b:1", true}));
  EXPECT_EQ(plan(replace(9, "http://e:1")).member_urls[3], (consensus::MemberUrls{NodeId(5), "http://e:1", false}));
}

TEST_F(MemberPlanTest, AVoterIsAddedAsALearnerThatWillVote) {
  const MemberPlan next = plan(add(5, "http://e:1"));
  EXPECT_EQ(next.refusal, Outcome::ok);
  EXPECT_EQ(next.target.voters, (std::vector{NodeId(1), NodeId(2), NodeId(3)}));
  EXPECT_EQ(next.target.learners, (std::vector{NodeId(5), NodeId(9)}));
  ASSERT_EQ(next.member_urls.size(), 5U);
  EXPECT_EQ(next.member_urls[3], (consensus::MemberUrls{NodeId(5), "http://e:1", true}));
  view_.membership = next.target;
  view_.member_urls = next.member_urls;
  view_.progress.push_back({NodeId(5), LogIndex(1000)});
  const MemberPlan promotion = plan(of(Kind::promote, 5));
  EXPECT_TRUE(promotion.member_urls[3].will_vote) << "clients may ask it while the change is not committed";
  view_.membership = promotion.target;
  view_.member_urls = promotion.member_urls;
  EXPECT_FALSE(plan(of(Kind::remove, 9)).member_urls[3].will_vote) << "it votes now";
}

TEST_F(MemberPlanTest, ARepeatedRequestChangesNothing) {
  EXPECT_EQ(plan(add(2, "http://b:1")).target, view_.membership);
  EXPECT_EQ(refusal(add(2, "http://b:1")), Outcome::ok);
}

TEST_F(MemberPlanTest, RefusesAUrlThatAnotherMemberHas) {
  EXPECT_EQ(refusal(add(5, "http://e:1,http://c:2")), Outcome::peer_url_exists);
  EXPECT_EQ(refusal({.kind = Kind::update, .node = NodeId(2), .urls = "http://a:1"}), Outcome::peer_url_exists);
  EXPECT_EQ(refusal({.kind = Kind::update, .node = NodeId(2), .urls = "http://b:1"}), Outcome::ok) << "its own";
}

// M-13; the table has the responses of etcd 3.7.3.
TEST_F(MemberPlanTest, AMemberIsAddedIfTheOthersAreAQuorumWithOneMore) {
  const struct {
    int voters;
    int down;
    Outcome outcome;
  } rows[] = {{1, 0, Outcome::ok}, {3, 0, Outcome::ok}, {3, 1, Outcome::unhealthy_cluster},
              {4, 1, Outcome::ok}, {5, 1, Outcome::ok}, {5, 2, Outcome::unhealthy_cluster}};
  for (const auto& row : rows) {
    view_.membership.voters.clear();
    cut_off_.clear();
    for (int i = 1; i <= row.voters; ++i) {
      view_.membership.voters.emplace_back(static_cast<std::uint64_t>(i));
      if (i > row.voters - row.down) {
        cut_off_.emplace(static_cast<std::uint64_t>(i));
      }
    }
    for (const Kind kind : {Kind::add, Kind::add_learner}) {
      EXPECT_EQ(refusal({.kind = kind, .node = NodeId(8), .urls = "http://h:1"}), row.outcome)
          << row.down << " of " << row.voters << " down";
    }
  }
}

TEST_F(MemberPlanTest, ALinkCountsOnlyAfterSomeTime) {
  just_linked_ = {NodeId(2), NodeId(3)};
  EXPECT_EQ(refusal(add(5, "http://e:1")), Outcome::unhealthy_cluster);
  EXPECT_EQ(refusal({.kind = Kind::add_learner, .node = NodeId(5), .urls = "http://e:1"}), Outcome::unhealthy_cluster);
  EXPECT_EQ(refusal(of(Kind::remove, 2)), Outcome::unhealthy_cluster);
  EXPECT_EQ(refusal({.kind = Kind::update, .node = NodeId(2), .urls = "http://b:9"}), Outcome::ok);
  EXPECT_EQ(refusal(of(Kind::promote, 9)), Outcome::ok);
  view_.is_strict = false;
  EXPECT_EQ(refusal(add(5, "http://e:1")), Outcome::ok);
  EXPECT_EQ(refusal({.kind = Kind::add_learner, .node = NodeId(5), .urls = "http://e:1"}), Outcome::ok);
  EXPECT_EQ(refusal(of(Kind::remove, 2)), Outcome::ok);
}

TEST_F(MemberPlanTest, ALearnerIsPromotedWhileOneVoterIsDown) {
  cut_off_ = {NodeId(3)};
  EXPECT_EQ(refusal(of(Kind::promote, 9)), Outcome::ok) << "three of four decide";
  cut_off_ = {NodeId(3), NodeId(9)};
  EXPECT_EQ(refusal(of(Kind::promote, 9)), Outcome::unhealthy_cluster);
}

TEST_F(MemberPlanTest, AVoterIsAddedOnlyIfEnoughOthersHaveStarted) {
  not_started_ = {NodeId(3)};
  EXPECT_EQ(refusal(add(5, "http://e:1")), Outcome::not_enough_started);
}

TEST_F(MemberPlanTest, AClusterOfOneMayGrow) {
  be_alone();
  EXPECT_EQ(refusal(add(5, "http://e:1")), Outcome::ok);
  view_.membership.learners.emplace_back(5);
  view_.member_urls.insert(view_.member_urls.begin() + 3, {NodeId(5), "http://e:1", true});
  not_started_ = {NodeId(5)};
  cut_off_ = {NodeId(5)};
  EXPECT_EQ(refusal(add(6, "http://f:1")), Outcome::not_enough_started) << "not before the second one has started";
}

TEST_F(MemberPlanTest, LearnersAreLimitedAsTheRequestSays) {
  MemberChange learner{.kind = Kind::add_learner, .node = NodeId(5), .max_learners = 1, .urls = "http://e:1"};
  EXPECT_EQ(refusal(learner), Outcome::too_many_learners);
  view_.member_urls.back().will_vote = true;
  EXPECT_EQ(refusal(learner), Outcome::ok) << "the other one was added as a voter and only has to catch up";
  learner.max_learners = 0;
  EXPECT_EQ(plan(learner).target.learners, (std::vector{NodeId(5), NodeId(9)}));
}

TEST_F(MemberPlanTest, RemovesAVoterOnlyIfTheOthersAreAQuorum) {
  EXPECT_EQ(plan(of(Kind::remove, 2)).target.voters, (std::vector{NodeId(1), NodeId(3)}));
  EXPECT_EQ(refusal(of(Kind::remove, 7)), Outcome::member_not_found);
  cut_off_ = {NodeId(3)};
  EXPECT_EQ(refusal(of(Kind::remove, 2)), Outcome::unhealthy_cluster);
  EXPECT_EQ(refusal(of(Kind::remove, 3)), Outcome::ok) << "a voter that is not reachable may be removed";
  not_started_ = {NodeId(3)};
  EXPECT_EQ(refusal(of(Kind::remove, 2)), Outcome::not_enough_started);
  EXPECT_EQ(refusal(of(Kind::remove, 9)), Outcome::ok) << "a learner may always go";
}

TEST_F(MemberPlanTest, TheLastVoterStays) {
  be_alone();
  EXPECT_EQ(refusal(of(Kind::remove, 1)), Outcome::not_enough_started);
}

TEST_F(MemberPlanTest, PromotesALearnerThatHasCaughtUp) {
  const MemberPlan next = plan(of(Kind::promote, 9));
  EXPECT_EQ(next.target.voters.back(), NodeId(9));
  EXPECT_TRUE(next.target.learners.empty());
  EXPECT_EQ(refusal(of(Kind::promote, 2)), Outcome::not_a_learner);
  EXPECT_EQ(refusal(of(Kind::promote, 7)), Outcome::member_not_found);
  view_.progress.back().match = LogIndex(899);
  EXPECT_EQ(refusal(of(Kind::promote, 9)), Outcome::learner_not_ready);
  view_.progress.back().match = LogIndex(900);
  EXPECT_EQ(refusal(of(Kind::promote, 9)), Outcome::ok);
}

// P-12.
TEST_F(MemberPlanTest, QuorumSizesMustFitTheVoters) {
  view_.quorum_sizes = {.phase_1 = 3, .phase_2 = 1};
  EXPECT_EQ(refusal(add(5, "http://e:1")), Outcome::quorums_do_not_fit) << "of four, three and one need not meet";
  EXPECT_EQ(refusal(of(Kind::promote, 9)), Outcome::quorums_do_not_fit);
  EXPECT_EQ(refusal(of(Kind::remove, 2)), Outcome::quorums_do_not_fit) << "of two there are no three";
  EXPECT_EQ(refusal({.kind = Kind::set, .voters = {NodeId(1), NodeId(9)}}), Outcome::quorums_do_not_fit);
  EXPECT_EQ(refusal({.kind = Kind::set, .voters = {NodeId(1), NodeId(2), NodeId(9)}}), Outcome::ok);
  EXPECT_EQ(refusal({.kind = Kind::add_learner, .node = NodeId(5), .urls = "http://e:1"}), Outcome::ok);
  EXPECT_EQ(refusal(of(Kind::remove, 9)), Outcome::ok) << "a learner does not vote";
  view_.quorum_sizes = {.phase_1 = 3, .phase_2 = 2};
  EXPECT_EQ(refusal(add(5, "http://e:1")), Outcome::ok);
  view_.member_urls.back().will_vote = true;
  EXPECT_EQ(refusal(add(5, "http://e:1")), Outcome::quorums_do_not_fit) << "the learner will vote, too";
}

TEST_F(MemberPlanTest, TheLargerQuorumMustBeLeft) {
  view_.membership.voters = {NodeId(1), NodeId(2), NodeId(3), NodeId(4), NodeId(5)};
  view_.quorum_sizes = {.phase_1 = 4, .phase_2 = 2};
  cut_off_ = {NodeId(5)};
  EXPECT_EQ(refusal(of(Kind::remove, 4)), Outcome::unhealthy_cluster) << "three of four could not elect a leader";
  EXPECT_EQ(refusal(of(Kind::remove, 5)), Outcome::ok);
  view_.quorum_sizes = {.phase_1 = 2, .phase_2 = 4};
  EXPECT_EQ(refusal(of(Kind::remove, 4)), Outcome::unhealthy_cluster) << "nor decide";
  view_.quorum_sizes = {};
  EXPECT_EQ(refusal(of(Kind::remove, 4)), Outcome::ok);
  not_started_ = {NodeId(5)};
  view_.quorum_sizes = {.phase_1 = 4, .phase_2 = 2};
  EXPECT_EQ(refusal(of(Kind::remove, 4)), Outcome::not_enough_started);
}

TEST_F(MemberPlanTest, SetReplacesAllVotersAtOnce) {
  const MemberPlan next = plan({.kind = Kind::set, .voters = {NodeId(1), NodeId(9)}});
  EXPECT_EQ(next.refusal, Outcome::ok);
  EXPECT_EQ(next.target.voters, (std::vector{NodeId(1), NodeId(9)}));
  EXPECT_TRUE(next.target.learners.empty());
  EXPECT_EQ(refusal({.kind = Kind::set, .voters = {NodeId(7)}}), Outcome::member_not_found);
  cut_off_ = {NodeId(9)};
  EXPECT_EQ(refusal({.kind = Kind::set, .voters = {NodeId(1), NodeId(9)}}), Outcome::unhealthy_cluster);
}

/// A change to the members of another group: voters 1, 2 and 5, learner 9; 3 was removed.
MemberChange follow() {
  return {.kind = Kind::follow, .voters = {NodeId(1), NodeId(2), NodeId(5)}, .learners = {NodeId(9)}};
}

TEST_F(MemberPlanTest, AFollowingGroupReplacesAVoterWhenTheNewOneHasCaughtUp) {
  MemberPlan next = plan(follow());
  EXPECT_EQ(next.refusal, Outcome::ok);
  EXPECT_EQ(next.target.voters, view_.membership.voters) << "3 votes until 5 can";
  EXPECT_EQ(next.target.learners, (std::vector{NodeId(5), NodeId(9)}));
  EXPECT_TRUE(next.member_urls.empty());
  view_.membership = next.target;
  view_.progress.push_back({NodeId(5), LogIndex(100)});
  EXPECT_EQ(plan(follow()).target, view_.membership) << "5 is behind";
  view_.progress.back().match = LogIndex(1000);
  next = plan(follow());
  EXPECT_EQ(next.refusal, Outcome::ok);
  EXPECT_EQ(next.target.voters, follow().voters);
  EXPECT_EQ(next.target.learners, follow().learners) << "9 stays a learner";
}

TEST_F(MemberPlanTest, AFollowingGroupDropsARemovedVoterThatIsGone) {
  cut_off_ = {NodeId(3)};
  EXPECT_EQ(plan(follow()).target.voters, view_.membership.voters) << "its link may come back";
  gone_ = {NodeId(3)};
  const MemberPlan next = plan(follow());
  EXPECT_EQ(next.refusal, Outcome::ok);
  EXPECT_EQ(next.target.voters, (std::vector{NodeId(1), NodeId(2)}));
  EXPECT_EQ(next.target.learners, (std::vector{NodeId(5), NodeId(9)}));
  MemberChange demoted = follow();
  demoted.learners = {NodeId(3), NodeId(9)};
  EXPECT_EQ(plan(demoted).target.voters, view_.membership.voters) << "3 is still a member, and may return";
  cut_off_ = {NodeId(2), NodeId(3)};
  EXPECT_EQ(refusal(follow()), Outcome::unhealthy_cluster) << "1 alone could not commit the change";
}

/// Node 3 has half of the weight.
TEST_F(MemberPlanTest, WithWeightsANewVoterTakesThePlaceOfAFormerOne) {
  view_.membership.weights = {{0, NodeId(1), 1}, {0, NodeId(2), 1}, {0, NodeId(3), 2}};
  const auto follow_voters = [](std::vector<NodeId> voters) {
    return MemberChange{.kind = Kind::follow, .voters = std::move(voters), .learners = {NodeId(9)}};
  };
  const MemberChange added = follow_voters({NodeId(1), NodeId(2), NodeId(3), NodeId(5)});
  MemberPlan next = plan(added);
  EXPECT_EQ(next.refusal, Outcome::ok);
  EXPECT_EQ(next.target.voters, view_.membership.voters) << "nobody has left";
  EXPECT_EQ(next.target.learners, (std::vector{NodeId(5), NodeId(9)}));
  EXPECT_FALSE(has_happened(added, view_.membership));
  EXPECT_TRUE(has_happened(added, next.target));

  view_.membership = next.target;
  gone_ = cut_off_ = {NodeId(3)};
  const MemberChange removed = follow_voters({NodeId(1), NodeId(2)});
  EXPECT_EQ(plan(removed).target.voters, view_.membership.voters) << "nobody can take the place of 3";
  EXPECT_TRUE(has_happened(removed, plan(removed).target));
  EXPECT_FALSE(has_happened(follow(), view_.membership));
  EXPECT_EQ(plan(follow()).target, view_.membership) << "5 has not caught up";
  view_.progress.push_back({NodeId(5), LogIndex(1000)});
  next = plan(follow());
  EXPECT_EQ(next.refusal, Outcome::ok);
  EXPECT_EQ(next.target.voters, follow().voters);
  EXPECT_EQ(next.target.learners, follow().learners);
  EXPECT_EQ(*quorum::find_weight(next.target.weights, NodeId(5)), (quorum::VoterWeight{0, NodeId(5), 2}));
  EXPECT_TRUE(has_happened(follow(), next.target));
  cut_off_ = {NodeId(1), NodeId(2)};
  EXPECT_EQ(refusal(follow()), Outcome::unhealthy_cluster) << "5 has only half of the weight";
}

TEST_F(MemberPlanTest, ARemovedLeaderLeavesTheNewMembersToOneThatStays) {
  EXPECT_EQ(successor_of(NodeId(3), follow(), view_), NodeId(2)) << "1 has no progress here";
  EXPECT_TRUE(successor_of(NodeId(1), follow(), view_).is_none()) << "1 stays";
  EXPECT_TRUE(successor_of(NodeId(9), follow(), view_).is_none()) << "9 stays, without a vote";
  cut_off_ = {NodeId(2)};
  EXPECT_TRUE(successor_of(NodeId(3), follow(), view_).is_none());
}

TEST_F(MemberPlanTest, AFollowingGroupActsOnlyIfItHasTheExpectedMembership) {
  MemberChange change = follow();
  change.expected = view_.membership;
  EXPECT_EQ(decode_member_change(encode_member_change(change).view()), change);
  EXPECT_NE(plan(change).target, view_.membership);
  EXPECT_EQ(successor_of(NodeId(3), change, view_), NodeId(2));
  view_.membership.learners.emplace_back(10);
  EXPECT_EQ(plan(change).target, view_.membership);
  EXPECT_TRUE(successor_of(NodeId(3), change, view_).is_none());
}

TEST_F(MemberPlanTest, OnlyAVoterOfAFollowingGroupSucceedsItsLeader) {
  EXPECT_TRUE(successor_of(NodeId(3), {.kind = Kind::set, .voters = {NodeId(2)}}, view_).is_none());
  EXPECT_TRUE(successor_of(NodeId(3), {.kind = Kind::follow, .voters = {NodeId(9)}}, view_).is_none());
}

TEST_F(MemberPlanTest, EachKindChecksItsMembersAndTheRemainingQuorum) {
  const auto replace = [](std::uint64_t lost, std::uint64_t by) {
    return MemberChange{.kind = Kind::replace, .node = NodeId(by), .urls = "http://e:1", .replaced = NodeId(lost)};
  };
  const NodeId two(2);
  const NodeId three(3);
  const NodeId learner(9);
  const struct {
    const char* description;
    MemberChange change;
    Outcome outcome;
    std::set<NodeId> not_started{};
    std::set<NodeId> cut_off{};
  } rows[] = {
      {"update a stranger", of(Kind::update, 7), Outcome::member_not_found},
      {"demote a stranger", of(Kind::demote, 7), Outcome::member_not_found},
      {"replace a stranger", replace(7, 5), Outcome::member_not_found},
      {"repeat a replacement", replace(7, 9), Outcome::ok},
      {"repeat a demotion", {.kind = Kind::demote, .node = learner, .successor = two}, Outcome::ok},
      {"the successor votes already", {.kind = Kind::demote, .node = three, .successor = two}, Outcome::not_a_learner},
      {"set too few started voters", {.kind = Kind::set, .voters = {two, three}}, Outcome::not_enough_started, {three}},
      {"a started learner counts", of(Kind::promote, 9), Outcome::ok, {three}},
      {"an unstarted learner does not", of(Kind::promote, 9), Outcome::not_enough_started, {three, learner}},
      {"replacing a voter needs a quorum", replace(2, 5), Outcome::not_enough_started, {three}, {two}},
      {"replacing a learner does not", replace(9, 5), Outcome::ok, {two, three}, {learner}},
      {"nor does removing one", of(Kind::remove, 9), Outcome::ok, {two, three}},
  };
  for (const auto& row : rows) {
    not_started_ = row.not_started;
    cut_off_ = row.cut_off;
    EXPECT_EQ(refusal(row.change), row.outcome) << row.description;
  }
}

TEST_F(MemberPlanTest, AFormerMemberHasNeitherAUrlNorAFutureVote) {
  const std::vector<consensus::MemberUrls> present = view_.member_urls;
  view_.member_urls.push_back({NodeId(10), "http://j:1", true});
  view_.quorum_sizes = {.phase_1 = 3, .phase_2 = 2};  // these fit four voters, but not five
  EXPECT_EQ(refusal(add(5, "http://j:1")), Outcome::ok);
  EXPECT_EQ(plan(of(Kind::promote, 9)).member_urls, present);
}

TEST_F(MemberPlanTest, TheOnlyVoterKeepsItsVoteAndStartsBeforeAnotherIsAdded) {
  be_alone();
  EXPECT_EQ(refusal(of(Kind::demote, 1)), Outcome::not_enough_started);
  not_started_ = {NodeId(1)};
  EXPECT_EQ(refusal(add(5, "http://e:1")), Outcome::not_enough_started);
}

TEST_F(MemberPlanTest, ALearnerWithUnknownProgressIsNotPromoted) {
  view_.progress.pop_back();
  EXPECT_EQ(refusal(of(Kind::promote, 9)), Outcome::learner_not_ready);
}

TEST_F(MemberPlanTest, TheLimitsHoldIfNoServiceNeedsLearners) {
  view_.needs = [](NodeId) { return std::optional<std::string>(); };
  EXPECT_EQ(refusal({.kind = Kind::add_learner, .node = NodeId(5), .max_learners = 1, .urls = "http://e:1"}),
            Outcome::too_many_learners);
  for (std::uint64_t members = 4; members < consensus::kMaxMembers; ++members) {
    view_.membership.learners.emplace_back(10 + members);
  }
  EXPECT_EQ(refusal(add(5, "http://e:1")), Outcome::too_many_members);
}

TEST_F(MemberPlanTest, AFollowingGroupGivesVotesOnlyToConnectedMembers) {
  view_.progress.push_back({NodeId(5), LogIndex(1000)});
  cut_off_ = {NodeId(2), NodeId(3), NodeId(5)};
  for (const bool has_weights : {false, true}) {
    if (has_weights) {
      view_.membership.weights = {{0, NodeId(1), 1}, {0, NodeId(2), 1}, {0, NodeId(3), 1}};
    }
    EXPECT_EQ(plan(follow()).target.voters, view_.membership.voters);
    EXPECT_EQ(refusal(follow()), Outcome::ok) << "only the learners change";
  }
}

TEST_F(MemberPlanTest, AFollowingGroupKeepsItsQuorumsIntersecting) {
  view_.quorum_sizes = {.phase_1 = 3, .phase_2 = 1};
  EXPECT_EQ(refusal({.kind = Kind::follow, .voters = view_.membership.all_nodes()}), Outcome::quorums_do_not_fit);
}

TEST_F(MemberPlanTest, DisconnectedMembersDoNotCountForAnotherGroup) {
  cut_off_ = {NodeId(9)};
  view_.following = {group_of({NodeId(1), NodeId(2), NodeId(9)})};
  EXPECT_EQ(refusal(of(Kind::remove, 2)), Outcome::unhealthy_cluster) << "not for its remaining quorum";

  view_.membership = group_of({NodeId(1), NodeId(2), NodeId(3), NodeId(9)}).status.membership;
  view_.following = {group_of({NodeId(1), NodeId(2), NodeId(3)})};
  view_.following.front().status.membership.weights = {{0, NodeId(1), 1}, {0, NodeId(2), 2}, {0, NodeId(3), 1}};
  EXPECT_EQ(refusal(of(Kind::remove, 2)), Outcome::unhealthy_cluster) << "not as the successor to a weight";

  view_.following = {group_of({NodeId(1), NodeId(9)})};
  view_.membership = view_.following.front().status.membership;
  EXPECT_EQ(refusal(of(Kind::remove, 9)), Outcome::unhealthy_cluster) << "not for committing the removal";
}

TEST_F(MemberPlanTest, OtherGroupsAndServicesOnlyBlockAValidRemoval) {
  view_.following.emplace_back();  // it has no leader
  view_.needs = [](NodeId) { return std::optional<std::string>("why"); };
  EXPECT_EQ(refusal(of(Kind::promote, 9)), Outcome::ok);
  not_started_ = {NodeId(3)};
  EXPECT_EQ(refusal(of(Kind::remove, 2)), Outcome::not_enough_started);
}

TEST(following_group, is_in_step_only_with_the_same_final_membership) {
  const consensus::Membership members{{NodeId(1)}, {}, {NodeId(2)}};
  EXPECT_TRUE(is_in_step({.membership = members}, members));
  EXPECT_FALSE(is_in_step({.membership = {{NodeId(3)}, {}, {NodeId(2)}}}, members)) << "other voters";
  EXPECT_FALSE(is_in_step({.membership = {{NodeId(1)}, {}, {}}}, members)) << "other learners";
  EXPECT_FALSE(is_in_step({.membership = {{NodeId(1)}, {NodeId(3)}, {NodeId(2)}}}, members)) << "joint";
}

TEST(following_group, needs_the_larger_quorum_in_both_halves_of_a_joint_membership) {
  const std::vector all_up{NodeId(1), NodeId(2), NodeId(3)};
  const std::vector one_down{NodeId(1), NodeId(2), NodeId(4)};
  const auto is_available = [](const consensus::Membership& members) {
    return has_quorum({{.membership = members}, {.phase_1 = 3, .phase_2 = 1}},
                      [](NodeId node) { return node != NodeId(4); });
  };
  EXPECT_TRUE(is_available({all_up, {}, {}}));
  EXPECT_TRUE(is_available({all_up, all_up, {}}));
  EXPECT_FALSE(is_available({one_down, {}, {}}));
  EXPECT_FALSE(is_available({all_up, one_down, {}}));
}

TEST(member_change, a_demotion_has_not_happened_to_a_stranger_or_an_outgoing_voter) {
  const MemberChange demote{.kind = Kind::demote, .node = NodeId(2)};
  EXPECT_FALSE(has_happened(demote, {{NodeId(1)}, {}, {}}));
  EXPECT_FALSE(has_happened(demote, {{NodeId(1)}, {NodeId(2)}, {NodeId(2)}}));
}

TEST(member_change, reads_back_what_it_wrote) {
  for (const MemberChange& change :
       {MemberChange{
            .kind = Kind::add_learner, .node = NodeId(~0ULL), .max_learners = 3, .urls = "http://a:1,http://b:2"},
        MemberChange{.kind = Kind::set, .voters = {NodeId(1), NodeId(300)}},
        MemberChange{.kind = Kind::follow, .voters = {NodeId(1), NodeId(300)}, .learners = {NodeId(2)}},
        MemberChange{.kind = Kind::add, .urls = "http://a:1"},
        MemberChange{.kind = Kind::update, .node = NodeId(4), .urls = std::string(consensus::kMaxMemberUrlsBytes, 'a')},
        MemberChange{.kind = Kind::remove, .node = NodeId(4)}}) {
    const Buffer bytes = encode_member_change(change);
    EXPECT_EQ(decode_member_change(bytes.view()), change);
    for (std::size_t size = 0; size < bytes.size(); ++size) {
      EXPECT_FALSE(decode_member_change(bytes.view().substr(0, size)));
    }
  }
}

TEST(member_change, refuses_an_unreadable_expected_membership) {
  codec::Writer writer;
  writer.bytes(encode_member_change(follow()).view());
  codec::write_added_field(writer, 2, "damaged");
  EXPECT_FALSE(decode_member_change(writer.view()));
}

TEST(member_change, names_an_unknown_critical_field) {
  codec::Writer writer;
  writer.bytes(encode_member_change({.kind = Kind::remove, .node = NodeId(4)}).view());
  codec::write_added_field(writer, 62, "skipped");
  EXPECT_TRUE(decode_member_change(writer.view()));
  codec::write_critical_field(writer, 63, 9, "");
  codec::UnknownField unknown;
  EXPECT_FALSE(decode_member_change(writer.view(), &unknown));
  EXPECT_EQ(unknown.number, 63U);
}

TEST(member_change, refuses_changes_that_encode_does_not_make) {
  EXPECT_FALSE(decode_member_change(encode_member_change({.kind = Kind::remove}).view())) << "nobody";
  EXPECT_FALSE(decode_member_change(encode_member_change({.kind = Kind::add, .node = NodeId(1)}).view())) << "no urls";
  EXPECT_FALSE(decode_member_change(encode_member_change({.kind = Kind::add, .urls = "a b"}).view())) << "a space";
  EXPECT_FALSE(decode_member_change(encode_member_change({.kind = Kind::set}).view())) << "nobody votes";
  EXPECT_FALSE(
      decode_member_change(encode_member_change({.kind = Kind::set, .voters = {NodeId(2), NodeId(1)}}).view()));
  for (const MemberChange& change :
       {MemberChange{.kind = Kind{0}, .node = NodeId(1)}, MemberChange{.kind = Kind{200}, .node = NodeId(1)},
        MemberChange{.urls = "\x7F"}, MemberChange{.urls = std::string(consensus::kMaxMemberUrlsBytes + 1, 'a')}}) {
    EXPECT_FALSE(decode_member_change(encode_member_change(change).view()));
  }
  std::string other_layout(encode_member_change({.urls = "http://a:1"}).view());
  other_layout.front() = 2;
  EXPECT_FALSE(decode_member_change(other_layout));
}

}  // namespace
}  // namespace quorate::service
