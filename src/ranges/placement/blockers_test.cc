#include "ranges/placement/blockers.h"

#include <algorithm>

#include <gtest/gtest.h>

#include "ranges/placement/cluster_for_test.h"

namespace quorate::ranges {
namespace {

/// Eight ranges are on n1 to n3, and n4 is empty.
class Blockers : public ::testing::Test {
 protected:
  using Goal = Blocker::Goal;
  using Cause = Blocker::Cause;

  Blockers() {
    for (int i = 0; i < 8; ++i) {
      cluster.add_range(node_ids({1, 2, 3}));
    }
  }

  /// The blocker of range 1. Also checks that placement moves that range only if it is not blocked.
  Blocker blocker() {
    const Blocker found = find_blockers(cluster.nodes, cluster.views(), cluster.options)[RangeId(1)];
    const auto moves = [](const Step& step) { return step.kind == Step::Kind::move && step.range == RangeId(1); };
    EXPECT_TRUE(found == Blocker() || std::ranges::none_of(cluster.plan(), moves));
    return found;
  }

  ModelCluster cluster{4};
};

TEST_F(Blockers, AMoveThatCanBeginIsNotBlocked) {
  EXPECT_EQ(blocker(), Blocker());
  cluster.node(1).takes_replicas = false;
  EXPECT_EQ(blocker(), Blocker()) << "a slow voter";
  cluster.add_node().takes_replicas = false;
  EXPECT_EQ(blocker(), Blocker()) << "one of two targets is slow";
}

TEST_F(Blockers, NothingIsBlockedInABalancedCluster) {
  cluster.settle();
  cluster.node(4).takes_replicas = false;
  cluster.node(3).health = NodeView::Health::down;
  EXPECT_TRUE(find_blockers(cluster.nodes, cluster.views(), cluster.options).empty());
}

TEST_F(Blockers, TheOnlyTargetCannotTakeTheReplica) {
  const auto by_n4 = [](Cause cause) { return Blocker{Goal::even_counts, cause, NodeId(4)}; };
  NodeView& target = cluster.node(4);
  target.room_bytes = 0;
  EXPECT_EQ(blocker(), by_n4(Cause::node_full));
  target.set_aside = {RangeId(1)};
  EXPECT_EQ(blocker(), by_n4(Cause::set_aside));
  target.takes_replicas = false;
  EXPECT_EQ(blocker(), by_n4(Cause::disk_slow));
  target.is_full = true;
  EXPECT_EQ(blocker(), by_n4(Cause::node_full));
  target.health = NodeView::Health::down;
  EXPECT_EQ(blocker(), by_n4(Cause::node_down));
}

TEST_F(Blockers, AVoterIsDownOrWaitsForItsCopy) {
  const std::vector pending{NodeId(3)};
  cluster.range(2).view.pending = pending;
  cluster.node(3).has_uninitialized_replicas = true;
  EXPECT_EQ(blocker(), (Blocker{Goal::even_counts, Cause::node_lags, NodeId(3)}));
  cluster.node(3).health = NodeView::Health::down;
  EXPECT_EQ(blocker(), (Blocker{Goal::even_counts, Cause::node_down, NodeId(3)}));
}

TEST_F(Blockers, TheMostUrgentGoalIsNamed) {
  cluster.node(4).takes_replicas = false;
  cluster.node(1).zone = cluster.node(2).zone = "a";
  EXPECT_EQ(blocker().goal, Goal::isolation);
  cluster.node(3).excess_bytes = 1;
  EXPECT_EQ(blocker().goal, Goal::free_space);
  cluster.node(3).is_draining = true;
  EXPECT_EQ(blocker(), (Blocker{Goal::replication, Cause::disk_slow, NodeId(4)}));
  cluster.nodes.pop_back();
  EXPECT_EQ(blocker(), (Blocker{Goal::replication, Cause::too_few_nodes}));
}

TEST_F(Blockers, WithoutBalancingOnlyIsolationIsMissed) {
  cluster.options.balances = false;
  EXPECT_EQ(blocker(), Blocker());
  cluster.node(1).zone = cluster.node(2).zone = "a";
  EXPECT_EQ(blocker(), (Blocker{Goal::isolation, Cause::balancing_off}));
}

TEST_F(Blockers, OneKeyCannotBeSpread) {
  cluster.nodes.pop_back();
  cluster.range(1).view.hot_key = "counter";
  EXPECT_EQ(blocker(), (Blocker{Goal::even_load, Cause::single_key}));
}

}  // namespace
}  // namespace quorate::ranges
