// Random clusters: their steps end in random order, or fail half-way, while nodes die, come back, join and drain.

#include <algorithm>
#include <random>
#include <set>

#include <gtest/gtest.h>

#include "ranges/placement/cluster_for_test.h"

namespace quorate::ranges {
namespace {

class RandomPlacement {
 public:
  explicit RandomPlacement(std::uint64_t seed) : random_(seed), zones_(below(2) * below(5)), cluster_(0) {
    cluster_.options = {.replicas = below(4) == 0 ? 1 + 2 * below(3) : 3,
                        .moves_per_node = 1 + below(8),
                        .max_transfers = 1 + below(50)};
    for (std::size_t left = 1 + below(9); left > 0; --left) {
      add_node();
    }
    for (std::size_t left = 1 + below(below(4) == 0 ? 200 : 30); left > 0; --left) {
      add_range();
    }
  }

  void run() {
    for (std::size_t round = below(20); round > 0; --round) {
      change_a_node();
      begin_steps();
      end_steps(/*may_fail=*/true);
    }
    settle();
    check_goals();
  }

  /// Some nodes are slow, and the measured loads keep changing by up to 10 %. The moves must still end.
  void run_with_noise() {
    for (NodeView& node : cluster_.nodes) {
      node.takes_replicas = below(5) != 0;
    }
    int rounds_with_moves = 0;
    for (int round = 0; round < 60; ++round) {
      for (auto& [id, range] : cluster_.ranges) {
        range.view.sustained_load = static_cast<std::uint32_t>(range.view.load * (90 + below(21)) / 100);
      }
      const int moves_before = moves_;
      settle();
      rounds_with_moves += round >= 20 && moves_ != moves_before ? 1 : 0;
    }
    EXPECT_LE(rounds_with_moves, 3) << "noise may reveal a last gain, but must not keep replicas moving";
  }

 private:
  void settle() {
    for (int round = 0; begin_steps() || !cluster_.in_progress.empty(); ++round) {
      ASSERT_LT(round, 3000) << "it does not end: " << cluster_.in_progress.back().reason;
      end_steps(/*may_fail=*/false);
    }
  }

  std::size_t below(std::size_t limit) { return random_() % limit; }
  [[nodiscard]] bool is_usable(NodeId id) { return cluster_.is_up(id) && !cluster_.node(id).is_draining; }

  void add_node() {
    NodeView& node = cluster_.add_node();
    node.zone = zones_ == 0 ? "" : std::to_string(below(zones_));
    node.host = zones_ == 0 ? "" : node.zone + "." + std::to_string(below(2));
  }

  void add_range() {
    std::set<NodeId> voters;
    for (std::size_t left = 1 + below(6); left > 0; --left) {
      voters.emplace(1 + below(1 + below(cluster_.nodes.size())));
    }
    ModelCluster::Range& range = cluster_.add_range({voters.begin(), voters.end()}, below(2) * below(100U << 20));
    range.view.load = static_cast<std::uint32_t>(below(below(4) == 0 ? 4000 : 10));
    range.view.sustained_load = range.view.load;
    range.view.is_cold = range.view.load < 3;
    range.descriptor.is_manual_split = below(3) == 0;
  }

  void change_a_node() {
    NodeView& node = cluster_.nodes[below(cluster_.nodes.size())];
    switch (below(16)) {
      case 0: node.health = NodeView::Health::down; break;
      case 1: node.health = NodeView::Health::dead; break;
      case 2: node.is_draining = !node.is_draining; break;
      case 3: add_node(); break;
      default: node.health = NodeView::Health::up;
    }
  }

  bool begin_steps() {
    const std::vector<Step> steps = cluster_.plan();
    for (const Step& step : steps) {
      check_step(step);
      cluster_.in_progress.push_back(step);
    }
    std::set<RangeId> busy;
    std::map<NodeId, std::size_t> incoming_replicas;
    for (const Step& step : cluster_.in_progress) {
      EXPECT_TRUE(busy.insert(step.range).second && (step.source.is_none() || busy.insert(step.source).second));
      for (const NodeId voter : step.voters) {
        incoming_replicas[voter] += cluster_.ranges.at(step.range).descriptor.has_voter(voter) ? 0U : 1U;
        EXPECT_LE(incoming_replicas[voter], cluster_.options.moves_per_node);
      }
    }
    return !steps.empty();
  }

  void check_step(const Step& step) {
    const Descriptor& range = cluster_.ranges.at(step.range).descriptor;
    EXPECT_FALSE(step.reason.empty());
    EXPECT_TRUE(cluster_.has_majority(range.voters)) << step.reason;
    if (step.kind == Step::Kind::lead) {
      EXPECT_TRUE(range.has_voter(step.leader) && is_usable(step.leader)) << step.reason;
    } else if (step.kind == Step::Kind::move) {
      EXPECT_TRUE(std::ranges::is_sorted(step.voters) && cluster_.has_majority(step.voters)) << step.reason;
      EXPECT_TRUE(std::ranges::all_of(step.voters, [&](NodeId id) { return range.has_voter(id) || is_usable(id); }));
      ++moves_;
      EXPECT_TRUE(std::ranges::all_of(
          step.voters, [&](NodeId id) { return range.has_voter(id) || cluster_.node(id).takes_replicas; }));
      const auto is_alive = [&](NodeId id) { return cluster_.node(id).health != NodeView::Health::dead; };
      EXPECT_GE(std::ranges::count_if(step.voters, is_alive),
                std::min(std::ranges::count_if(range.voters, is_alive),
                         static_cast<std::ptrdiff_t>(cluster_.options.replicas)));
    }
  }

  void end_steps(bool may_fail) {
    std::erase_if(cluster_.in_progress, [&](const Step& step) {
      if (below(3) == 0) {
        return false;
      }
      Descriptor& range = cluster_.ranges.at(step.range).descriptor;
      if (may_fail && below(4) == 0) {
        range.learners.clear();
        std::ranges::set_difference(step.voters, range.voters, std::back_inserter(range.learners));
      } else {
        cluster_.apply(step);
      }
      return true;
    });
  }

  void check_goals() {
    std::set<std::string> zones;
    std::size_t usable = 0;
    for (const NodeView& node : cluster_.nodes) {
      if (is_usable(node.id)) {
        ++usable;
        zones.insert(node.zone.empty() ? node.name : node.zone);
      }
    }
    const auto is_down = [](const NodeView& node) { return node.health == NodeView::Health::down; };
    if (usable < cluster_.options.replicas || std::ranges::any_of(cluster_.nodes, is_down)) {
      return;
    }
    bool is_whole = true;
    for (const auto& [id, range] : cluster_.ranges) {
      if (!cluster_.has_majority(range.descriptor.voters)) {
        is_whole = false;
        continue;
      }
      std::set<std::string> own_zones;
      for (const NodeId voter : range.descriptor.voters) {
        EXPECT_TRUE(is_usable(voter));
        own_zones.insert(zones_ == 0 ? cluster_.node(voter).name : cluster_.node(voter).zone);
      }
      EXPECT_TRUE(range.descriptor.is_steady());
      EXPECT_EQ(range.descriptor.voters.size(), cluster_.options.replicas);
      EXPECT_EQ(own_zones.size(), std::min(zones.size(), cluster_.options.replicas));
    }
    if (is_whole && zones_ == 0) {
      const auto mean = static_cast<std::int64_t>(cluster_.ranges.size() / usable);
      EXPECT_LE(cluster_.gap(&ModelCluster::Share::replicas), std::max<std::int64_t>(1, (mean + 1) / 10));
      EXPECT_LE(cluster_.gap(&ModelCluster::Share::leaders), std::max<std::int64_t>(1, mean / 20));
    }
  }

  std::mt19937_64 random_;
  const std::size_t zones_;  ///< 0: no labels
  ModelCluster cluster_;
  int moves_ = 0;
};

TEST(PlacementModel, ReachesItsGoalsSafelyAndThenIsSilent) {
  for (std::uint64_t seed = 1; seed <= 300 && !HasFailure(); ++seed) {
    SCOPED_TRACE(seed);
    RandomPlacement(seed).run();
  }
}

TEST(PlacementModel, SettlesWithSlowNodesAndNoisyLoads) {
  for (std::uint64_t seed = 1; seed <= 100 && !HasFailure(); ++seed) {
    SCOPED_TRACE(seed);
    RandomPlacement(seed).run_with_noise();
  }
}

}  // namespace
}  // namespace quorate::ranges
