#include "ranges/placement/placement.h"

#include <gtest/gtest.h>

#include "ranges/placement/cluster_for_test.h"

namespace quorate::ranges {
namespace {

using enum NodeView::Health;
using enum Step::Kind;
using Share = ModelCluster::Share;

ModelCluster cluster_on_first_three(std::size_t nodes, int ranges) {
  ModelCluster cluster(nodes);
  for (int i = 0; i < ranges; ++i) {
    Descriptor& range = cluster.add_range(node_ids({1, 2, 3})).descriptor;
    range.end = i + 1 < ranges ? range.end : "";
  }
  return cluster;
}

TEST(Placement, MovesManySmallRangesAtOnceButFewLargeOnes) {
  const auto moves_of = [](std::uint64_t size_bytes) {
    ModelCluster cluster(4);
    cluster.options.balances = false;
    cluster.node(3).health = dead;
    for (int i = 0; i < 100; ++i) {
      cluster.add_range(node_ids({1, 2, 3}), size_bytes);
    }
    return cluster.plan().size();
  };
  EXPECT_EQ(moves_of(1000), PlacementOptions().moves_per_node);
  EXPECT_EQ(moves_of(PlacementOptions().range_max_bytes), 6U);
}

TEST(Placement, ASickNodeLosesItsLeadersAndGetsNoReplicas) {
  ModelCluster cluster = cluster_on_first_three(4, 12);
  cluster.node(1).leader_rank = cluster.node(4).leader_rank = 0;
  cluster.node(1).takes_replicas = cluster.node(4).takes_replicas = false;
  EXPECT_EQ(cluster.settle()[move], 0);
  EXPECT_EQ(cluster.shares(&Share::leaders), (std::vector<std::int64_t>{0, 6, 6, 0}));
}

TEST(Placement, SlowNodesBlockNoMoves) {
  for (const std::uint64_t slow : {1U, 2U, 3U}) {
    ModelCluster cluster = cluster_on_first_three(6, 60);
    for (std::uint64_t id = 1; id <= slow; ++id) {
      cluster.node(id).leader_rank = 0;
      cluster.node(id).takes_replicas = false;
    }
    cluster.settle();
    EXPECT_EQ(cluster.shares(&Share::replicas), std::vector<std::int64_t>(6, 30)) << slow;
  }
}

TEST(Placement, ALaggingNodeGetsNothingAndBlocksNoMoves) {
  ModelCluster cluster = cluster_on_first_three(6, 60);
  const std::vector pending{NodeId(3), NodeId(6)};
  cluster.add_range(node_ids({4, 5, 6}));
  for (auto& [id, range] : cluster.ranges) {
    range.view.pending = pending;
  }
  const std::vector<Step> steps = cluster.plan();
  EXPECT_GT(std::ranges::count(steps, move, &Step::kind), 50);
  for (const Step& step : steps) {
    EXPECT_TRUE(step.leader != NodeId(3) && step.leader != NodeId(6)) << step.reason;
    EXPECT_TRUE(step.range == RangeId(61) || std::ranges::count(step.voters, NodeId(6)) == 0) << step.reason;
  }
}

TEST(Placement, ASlowNodeThatAwaitsACopyKeepsItsReplicasButBlocksNoOthers) {
  ModelCluster cluster = cluster_on_first_three(4, 8);
  const std::vector pending{NodeId(3)};
  cluster.range(5).view.pending = pending;
  cluster.range(2).view.is_cold = true;
  cluster.node(3).has_uninitialized_replicas = true;
  cluster.node(3).takes_replicas = false;
  EXPECT_EQ(cluster.settle()[merge], 0);
  EXPECT_EQ(cluster.shares(&Share::replicas), (std::vector<std::int64_t>{6, 5, 8, 5}));
}

TEST(Placement, TheOnlyVoterThatIsCaughtUpStays) {
  ModelCluster cluster = cluster_on_first_three(4, 8);
  const std::vector pending{NodeId(2), NodeId(3)};
  for (auto& [id, range] : cluster.ranges) {
    range.view.pending = pending;
  }
  const std::vector<Step> steps = cluster.plan();
  ASSERT_FALSE(steps.empty());
  EXPECT_TRUE(std::ranges::all_of(steps, [](const Step& step) { return step.voters.front() == NodeId(1); }));
}

TEST(Placement, ASickNodeLosesItsLeadersEvenToDrainingNodes) {
  ModelCluster cluster = cluster_on_first_three(3, 12);
  cluster.node(1).leader_rank = 0;
  cluster.node(2).is_draining = cluster.node(3).is_draining = true;
  cluster.settle();
  EXPECT_EQ(cluster.shares(&Share::leaders).at(0), 0);
}

TEST(Placement, TheVotersOfTheHighestRankShareTheLeaders) {
  ModelCluster cluster = cluster_on_first_three(3, 12);
  cluster.node(2).leader_rank = cluster.node(3).leader_rank = 5;
  cluster.settle();
  EXPECT_EQ(cluster.shares(&Share::leaders), (std::vector<std::int64_t>{0, 6, 6}));
}

TEST(Placement, ARangeAvoidsANodeThatHasSetItsReplicaAside) {
  for (const std::uint64_t keeper : {4U, 5U}) {
    ModelCluster cluster(5);
    cluster.add_range(node_ids({1, 2, 3}), 1000);
    cluster.node(3).health = NodeView::Health::dead;
    cluster.node(keeper).set_aside = {RangeId(1)};
    EXPECT_EQ(cluster.plan().at(0).voters, node_ids({1, 2, 9 - keeper}));
  }
}

TEST(Placement, ReplicasLeaveADiskThatFillsUpForOneWithRoom) {
  ModelCluster cluster(5);
  for (int i = 0; i < 12; ++i) {
    cluster.add_range(node_ids({1, 2, 3}), 1000);
  }
  cluster.options.balances = false;
  cluster.node(3).excess_bytes = 2500;
  cluster.node(4).room_bytes = 0;
  const std::vector<Step> steps = cluster.plan();
  ASSERT_EQ(steps.size(), 3U);
  EXPECT_EQ(steps.back().voters, node_ids({1, 2, 5}));
  cluster.node(3).excess_bytes = 0;
  cluster.options = {.merge_max_bytes = 0};
  cluster.settle();
  EXPECT_EQ(cluster.shares(&Share::replicas), (std::vector<std::int64_t>{9, 9, 9, 0, 9}));
}

TEST(Placement, APendingVoterIsNoCopy) {
  ModelCluster cluster = cluster_on_first_three(4, 8);
  ASSERT_FALSE(cluster.plan().empty());
  ASSERT_FALSE(needs(cluster.nodes, cluster.views(), NodeId(1)));
  const std::vector pending{NodeId(3)};
  cluster.range(5).view.pending = pending;
  cluster.node(3).has_uninitialized_replicas = true;
  EXPECT_TRUE(plan(cluster.nodes, cluster.views(), {}, cluster.options).empty()) << "balancing waits for the copy";
  cluster.node(3).has_uninitialized_replicas = false;
  EXPECT_TRUE(needs(cluster.nodes, cluster.views(), NodeId(1)));
  EXPECT_FALSE(needs(cluster.nodes, cluster.views(), NodeId(3)));
}

TEST(Placement, RepairsTheMostEndangeredRangeFirstAndNoneWithoutAMajority) {
  ModelCluster cluster(6);
  cluster.options = {.moves_per_node = 1, .balances = false};
  cluster.node(1).is_draining = true;
  cluster.node(2).health = cluster.node(6).health = dead;
  cluster.add_range(node_ids({3, 1, 4}));
  cluster.add_range(node_ids({3, 2, 6}));
  cluster.add_range(node_ids({3, 2, 4}));
  EXPECT_EQ(cluster.plan(),
            (std::vector<Step>{{.range = RangeId(3), .voters = node_ids({3, 4, 5}), .reason = "n2 is dead"}}));
  cluster.in_progress = cluster.plan();
  EXPECT_TRUE(cluster.plan().empty()) << "n5 receives one range at a time";
  cluster.apply(cluster.in_progress.at(0));
  cluster.in_progress.clear();
  EXPECT_EQ(cluster.plan().at(0).reason, "n1 is draining");
  cluster.settle();
  EXPECT_EQ(cluster.range(1).descriptor.voters, node_ids({3, 4, 5}));
  EXPECT_EQ(cluster.range(2).descriptor.voters, node_ids({2, 3, 6}));
}

TEST(Placement, KeepsTheReplicasOfANodeThatIsOnlyDown) {
  ModelCluster cluster = cluster_on_first_three(5, 10);
  cluster.node(3).health = down;
  EXPECT_EQ(cluster.settle()[move], 0);
}

TEST(Placement, WithTooFewNodesKeepsWhatCannotBeReplaced) {
  ModelCluster cluster(2);
  const Descriptor& range = cluster.add_range(node_ids({1})).descriptor;
  cluster.settle();
  EXPECT_EQ(range.voters, node_ids({1, 2}));
  cluster.add_node();
  cluster.settle();
  cluster.node(1).is_draining = true;
  cluster.node(3).health = dead;
  cluster.settle();
  EXPECT_EQ(range.voters, node_ids({1, 2, 3}));
  EXPECT_EQ(cluster.range(1).view.leader, NodeId(2));
  cluster.nodes.pop_back();
  EXPECT_EQ(cluster.plan().at(0).reason, "3 has left the cluster");
  cluster.settle();
  EXPECT_EQ(range.voters, node_ids({1, 2}));
}

TEST(Placement, ShrinksRangesBeforeUnlistedNodesMayLeave) {
  ModelCluster cluster = cluster_on_first_three(3, 1);
  for (NodeView* node : {&cluster.node(2), &cluster.node(3)}) {
    node->is_draining = node->is_unlisted = true;
  }
  EXPECT_EQ(needs(cluster.nodes, cluster.views(), NodeId(3)), "n3 is still being drained");
  cluster.settle();
  EXPECT_EQ(cluster.range(1).descriptor.voters, node_ids({1}));
  EXPECT_EQ(needs(cluster.nodes, cluster.views(), NodeId(3)), std::nullopt);
}

TEST(Placement, FinishesAnAbandonedMoveOnlyIfItStillHelps) {
  ModelCluster cluster = cluster_on_first_three(4, 1);
  cluster.options.balances = false;
  cluster.range(1).descriptor.learners = node_ids({4});
  EXPECT_EQ(cluster.plan().at(0).voters, node_ids({1, 2, 3}));
  cluster.add_range(node_ids({1, 2, 3}));
  EXPECT_EQ(cluster.plan().at(0).voters, node_ids({1, 3, 4}));
  cluster.node(4).health = down;
  EXPECT_EQ(cluster.plan().at(0).voters, node_ids({1, 2, 3}));
}

TEST(Placement, ANewNodeTakesItsShareWithoutOtherMoves) {
  ModelCluster cluster = cluster_on_first_three(5, 1000);
  cluster.settle();
  EXPECT_LE(cluster.gap(&Share::replicas), 12);
  EXPECT_LE(cluster.gap(&Share::leaders), 6);
  cluster.add_node();
  const int moves = cluster.settle()[move];
  EXPECT_EQ(moves, cluster.shares(&Share::replicas).back());
  EXPECT_LE(cluster.gap(&Share::replicas), 10);

  cluster.node(2).health = down;
  cluster.settle();
  cluster.node(2).health = up;
  cluster.settle();
  EXPECT_LE(cluster.gap(&Share::leaders), 5) << "it gets its leaders back after a restart";
}

TEST(Placement, EvensOutCountsWithARangeThatAlsoEvensOutBytes) {
  ModelCluster cluster(4);
  for (const std::uint64_t mebibytes : {0, 90, 45}) {
    cluster.add_range(node_ids({1, 2, 3}), mebibytes << 20);
  }
  const std::vector<Step> steps = cluster.plan();
  const auto first_move = std::ranges::find(steps, move, &Step::kind);
  ASSERT_NE(first_move, steps.end());
  EXPECT_EQ(first_move->range, RangeId(3));
}

TEST(Placement, PassesLeadersOnBetweenNodesWithoutACommonRange) {
  ModelCluster cluster(3);
  cluster.options.replicas = 2;
  cluster.options.moves_per_node = 0;
  cluster.add_range(node_ids({1, 2}));
  cluster.add_range(node_ids({1, 2}));
  cluster.add_range(node_ids({2, 3}));
  cluster.settle();
  EXPECT_EQ(cluster.gap(&Share::leaders), 0);
}

TEST(Placement, ZonesCountMoreThanEvenShares) {
  ModelCluster cluster = cluster_on_first_three(5, 30);
  for (NodeView& node : cluster.nodes) {
    node.zone = node.id.value() <= 3 ? "a" : node.name;
  }
  EXPECT_EQ(cluster.plan().at(0).reason, "n1 and another replica are in zone a");
  cluster.settle();
  EXPECT_EQ(cluster.shares(&Share::replicas), (std::vector<std::int64_t>{10, 10, 10, 30, 30}));
}

TEST(Placement, ExchangesLargeRangesForSmallOnes) {
  ModelCluster cluster(6);
  for (int i = 0; i < 40; ++i) {
    cluster.add_range(node_ids({1, 2, 3}), 90U << 20);
    cluster.add_range(node_ids({4, 5, 6}), 10U << 20);
  }
  cluster.settle();
  EXPECT_EQ(cluster.gap(&Share::replicas), 0);
  EXPECT_LE(cluster.gap(&Share::size_bytes), 200 << 20);
}

TEST(Placement, SpreadsHotRangesAndIgnoresNoise) {
  ModelCluster cluster = cluster_on_first_three(3, 9);
  cluster.settle();
  for (auto& [id, range] : cluster.ranges) {
    range.view.load = range.view.leader == NodeId(1) ? 600 : 0;
  }
  EXPECT_TRUE(cluster.plan().empty()) << "no node is hot";
  for (auto& [id, range] : cluster.ranges) {
    range.view.load *= 5;
  }
  cluster.settle();
  EXPECT_EQ(cluster.shares(&Share::load), (std::vector<std::int64_t>{3000, 3000, 3000}));
  EXPECT_EQ(cluster.gap(&Share::leaders), 0);
  for (auto& [id, range] : cluster.ranges) {
    range.view.load = range.view.leader == NodeId(1) ? 1400 : 900;
  }
  EXPECT_TRUE(cluster.plan().empty()) << "no range is clearly hotter than another";
}

/// Nine nodes in `zones` zones, with even counts. The first six ranges are on n1 to n3.
ModelCluster cluster_with_hot_ranges(std::uint64_t zones, std::initializer_list<std::uint32_t> loads) {
  ModelCluster cluster(9);
  for (NodeView& node : cluster.nodes) {
    node.zone = std::to_string(node.id.value() % zones);
  }
  for (const std::uint64_t first : {1U, 4U, 7U}) {
    for (int i = 0; i < 30; ++i) {
      cluster.add_range(node_ids({first, first + 1, first + 2}));
    }
  }
  std::uint64_t id = 0;
  for (const std::uint32_t load : loads) {
    RangeView& view = cluster.range(++id).view;
    view.load = view.sustained_load = load;
  }
  return cluster;
}

TEST(Placement, SpreadsTheReplicasOfHotRangesWithinTheirZones) {
  for (const std::uint64_t zones : {3U, 9U}) {
    ModelCluster cluster = cluster_with_hot_ranges(zones, {2000, 2000, 2000, 2000, 2000, 2000});
    EXPECT_EQ(cluster.settle()[move], 24) << "twelve hot replicas, and a cold one in return for each";
    EXPECT_EQ(cluster.shares(&Share::replica_load), std::vector<std::int64_t>(9, 4000));
    EXPECT_EQ(cluster.gap(&Share::replicas), 0);
  }
}

TEST(Placement, MovesNoReplicaForOneHotRangeOrALightLoadOrABurst) {
  EXPECT_EQ(cluster_with_hot_ranges(3, {12'000}).settle()[move], 0);
  EXPECT_EQ(cluster_with_hot_ranges(3, {300, 300, 300, 300, 300, 300}).settle()[move], 0);
  ModelCluster cluster = cluster_with_hot_ranges(3, {});
  cluster.range(1).view.load = cluster.range(2).view.load = 5000;
  EXPECT_EQ(cluster.settle()[move], 0);
}

TEST(Placement, IgnoresAGapThatCountingErrorsExplain) {
  ModelCluster cluster = cluster_with_hot_ranges(3, {10, 5});
  cluster.options.hot_load = 10;
  cluster.range(31).view.sustained_load = cluster.range(61).view.sustained_load = 8;
  EXPECT_EQ(cluster.settle()[move], 0);
}

TEST(Placement, ASlowNodeGivesHotReplicasAwayAndTakesNoneBack) {
  ModelCluster cluster = cluster_with_hot_ranges(3, {2000, 2000, 2000, 2000, 2000, 2000});
  cluster.node(1).takes_replicas = false;
  cluster.settle();
  EXPECT_EQ(cluster.shares(&Share::replica_load).front(), 4000);
  EXPECT_EQ(cluster.shares(&Share::replicas).front(), 26);
}

TEST(Placement, BalancingSizesOverloadsNoNode) {
  ModelCluster cluster(2);
  cluster.options.replicas = 1;
  for (int i = 0; i < 4; ++i) {
    cluster.add_range(node_ids({1}), 90U << 20).view.sustained_load = 1000;
    cluster.add_range(node_ids({2})).view.sustained_load = i == 3 ? 4000 : 0;
  }
  EXPECT_EQ(cluster.settle()[move], 0);
}

TEST(Placement, WaitsWhileLeadersAreUnknown) {
  ModelCluster cluster = cluster_on_first_three(3, 9);
  std::vector<RangeView> views = cluster.views();
  views[0].leader = views[1].leader = NodeId();
  EXPECT_TRUE(plan(cluster.nodes, views, {}, cluster.options).empty());
}

TEST(Placement, MergesOnlySmallQuietNeighbours) {
  ModelCluster cluster = cluster_on_first_three(3, 11);
  for (auto& [id, range] : cluster.ranges) {
    range.view.is_cold = id != RangeId(4);
  }
  cluster.range(3).descriptor.is_manual_split = true;
  cluster.range(5).view.size_bytes = cluster.options.range_max_bytes / 2;
  cluster.range(6).view.size_bytes = 1;
  cluster.range(7).view.is_merging = true;
  cluster.range(8).descriptor.end += "split";
  std::vector<std::uint64_t> sources;
  for (const Step& step : cluster.plan()) {
    if (step.kind == merge) {
      sources.push_back(step.source.value());
    }
  }
  EXPECT_EQ(sources, (std::vector<std::uint64_t>{2, 10}));
}

TEST(Placement, NeedsANodeUnlessTheOthersAreAMajority) {
  ModelCluster cluster = cluster_on_first_three(4, 2);
  const auto reason = [&](std::uint64_t node) {
    return needs(cluster.nodes, cluster.views(), NodeId(node)).value_or("");
  };
  EXPECT_EQ(reason(1), "");
  EXPECT_NE(reason(0), "") << "several at once";
  cluster.node(3).has_uninitialized_replicas = true;
  EXPECT_TRUE(reason(1).starts_with("n3 waits for the copy of a range")) << reason(1);
  EXPECT_EQ(reason(3) + reason(4), "");
  cluster.node(3).health = down;
  EXPECT_TRUE(reason(1).starts_with("range 1 and 1 more need n1 for a majority")) << reason(1);
  EXPECT_EQ(reason(3) + reason(4), "");
  cluster.node(2).health = dead;
  EXPECT_NE(reason(1), "") << "it has the last copy";
  EXPECT_NE(reason(2), "") << "it may come back, and then the ranges have a majority again";
}

TEST(Placement, NeedsAllNodesWhileARangeIsNotReportedOrHasNoLeader) {
  ModelCluster cluster = cluster_on_first_three(4, 3);
  std::vector<RangeView> views = cluster.views();
  EXPECT_FALSE(needs(cluster.nodes, views, NodeId(4)));
  EXPECT_FALSE(needs(cluster.nodes, views, NodeId(1)));
  views[1].leader = NodeId();
  EXPECT_TRUE(needs(cluster.nodes, views, NodeId(4))) << "the range's log may have other members";
  views.erase(views.begin() + 1);
  EXPECT_TRUE(needs(cluster.nodes, views, NodeId(4)));
}

TEST(Placement, PlansForAHundredThousandRanges) {
  ModelCluster cluster = cluster_on_first_three(10, 100'000);
  EXPECT_EQ(cluster.plan().size(), 13 * (7 * cluster.options.moves_per_node + cluster.options.max_transfers))
      << "the limits grow with the number of ranges";
}

}  // namespace
}  // namespace quorate::ranges
