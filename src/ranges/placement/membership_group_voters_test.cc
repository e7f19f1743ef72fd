#include "ranges/placement/membership_group_voters.h"

#include <gtest/gtest.h>

#include "ranges/placement/cluster_for_test.h"

namespace quorate::ranges {
namespace {

std::vector<NodeId> settled_voters(const ModelCluster& cluster, std::initializer_list<std::uint64_t> first) {
  std::vector<NodeId> voters = node_ids(first);
  std::optional<VoteChange> change;
  for (int left = 10; left > 0 && (change = plan_vote(cluster.nodes, voters)); --left) {
    std::erase(voters, change->from);
    voters.insert(std::ranges::upper_bound(voters, change->to), change->to);
  }
  EXPECT_FALSE(change) << change->reason;
  return voters;
}

TEST(Votes, GrowToThreeAndFiveAndNeverFall) {
  const auto count = [](std::size_t nodes) { return settled_voters(ModelCluster(nodes), {1}).size(); };
  EXPECT_EQ((std::vector{count(2), count(3), count(4), count(5), count(9)}), (std::vector<std::size_t>{1, 3, 3, 5, 5}));
  ModelCluster cluster(7);
  cluster.node(7).health = NodeView::Health::dead;
  EXPECT_EQ(settled_voters(cluster, {1, 2, 3, 4, 5, 6, 7}).size(), 7U);
  EXPECT_EQ(settled_voters(ModelCluster(3), {1, 2, 9}), node_ids({1, 2, 9})) << "9 has not started yet";
}

TEST(Votes, GoFromDeadAndDrainingVotersToUsableLearners) {
  ModelCluster cluster(6);
  cluster.node(1).is_draining = true;
  cluster.node(2).health = NodeView::Health::dead;
  cluster.node(4).health = NodeView::Health::down;
  EXPECT_EQ(plan_vote(cluster.nodes, node_ids({1, 2, 3})), (VoteChange{NodeId(5), NodeId(2), "n2 is dead"}));
  EXPECT_EQ(settled_voters(cluster, {1, 2, 3}), node_ids({3, 5, 6}));
  EXPECT_EQ(settled_voters(cluster, {3, 4, 5}), node_ids({3, 4, 5})) << "n4 may be restarting";
}

// The links form the chain n2-n1-n4-n3, so n2 cannot reach n3 even through a detour.
TEST(Votes, LeadersWithDifferentLinksAgree) {
  ModelCluster cluster(4);
  cluster.node(1).zone = cluster.node(4).zone = "a";
  EXPECT_EQ(settled_voters(cluster, {1, 2, 4}), node_ids({2, 3, 4})) << "as n1 sees it";
  cluster.node(3).health = NodeView::Health::dead;
  cluster.node(3).is_up_for_others = true;
  EXPECT_EQ(settled_voters(cluster, {2, 3, 4}), node_ids({2, 3, 4})) << "as n2 sees it";
}

TEST(Votes, SpreadOverZones) {
  ModelCluster cluster(4);
  cluster.node(1).zone = cluster.node(2).zone = "a";
  EXPECT_EQ(settled_voters(cluster, {1}), node_ids({1, 3, 4}));
  EXPECT_EQ(settled_voters(cluster, {1, 2, 3}), node_ids({2, 3, 4}));
}

TEST(Votes, LeaveADrainingVoterThatOnlyOthersReach) {
  ModelCluster cluster("uuXu");
  cluster.node(3).is_up_for_others = true;
  EXPECT_EQ(settled_voters(cluster, {1, 2, 3}), node_ids({1, 2, 4}));
}

TEST(Votes, DoNotGrowWhileAVoterIsDown) { EXPECT_FALSE(plan_vote(ModelCluster("uuduuu").nodes, node_ids({1, 2, 3}))); }

}  // namespace
}  // namespace quorate::ranges
