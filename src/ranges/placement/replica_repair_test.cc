#include "ranges/placement/replica_repair.h"

#include <gtest/gtest.h>

#include "ranges/placement/cluster_for_test.h"

namespace quorate::ranges::replica_repair_test {
namespace {

/// The new voters of each repaired range with the reason, and whether a repair has to wait.
std::string repairs_in(ModelCluster& cluster) {
  const std::vector<RangeView> views = cluster.views();
  placement::ProjectedCluster layout(cluster.nodes, views, cluster.in_progress, cluster.options);
  std::string text = placement::repair(layout) ? "" : "waits";
  for (const Step& step : layout.take_steps()) {
    for (const NodeId voter : step.voters) {
      text += std::to_string(voter.value());
    }
    text.append(": ").append(step.reason);
  }
  return text;
}

void as_it_is(ModelCluster&) {}
/// The learner is a better host than nodes 2 and 3, which share a zone.
void add_learner_4(ModelCluster& c) {
  c.range(1).descriptor.learners = node_ids({4});
  c.node(2).zone = c.node(3).zone = "shared";
}
void keep_4_busy(ModelCluster& c) {
  c.options.moves_per_node = 1;
  c.in_progress.push_back({.range = c.add_range(node_ids({1})).descriptor.id, .voters = node_ids({4})});
}

TEST(ReplicaRepair, ChoosesTheVotersOfARange) {
  const struct {
    const char* description;
    const char* nodes;
    std::vector<NodeId> voters;
    const char* expected;
    void (*arrange)(ModelCluster&) = as_it_is;
  } rows[] = {
      {"a voter may be restarting", "uudu", node_ids({1, 2, 3}), ""},
      {"a dead voter", "uuxuu", node_ids({1, 2, 3}), "124: n3 is dead"},
      {"a draining voter", "uuUu", node_ids({1, 2, 3}), "124: n3 is draining"},
      {"a removed voter", "uuu", node_ids({1, 2, 9}), "123: 9 has left the cluster"},
      {"too few voters", "uuu", node_ids({1}), "123: it has 1 replicas, and should have 3"},
      {"too many voters", "uduu", node_ids({1, 2, 3, 4}), "134: it has 4 replicas, and should have 3"},
      {"a dead voter too many", "uuux", node_ids({1, 2, 3, 4}), "123: n4 is dead"},
      {"a dead voter too many for two replicas", "uux", node_ids({1, 2, 3}), "12: n3 is dead",
       [](ModelCluster& c) { c.options.replicas = 2; }},
      {"no majority", "uxxuu", node_ids({1, 2, 3}), ""},
      {"the new voters would have no majority", "uUUdd", node_ids({1, 2, 3, 4, 5}), ""},
      {"a joint change", "uuxu", node_ids({1, 2, 3}), "",
       [](ModelCluster& c) { c.range(1).descriptor.is_joint = true; }},

      {"a draining voter has no successor", "uuU", node_ids({1, 2, 3}), ""},
      {"of two draining voters, the one that is up stays", "uDUu", node_ids({1, 2, 3}), "134: n2 is draining"},
      {"an unlisted voter needs no successor", "uuU", node_ids({1, 2, 3}), "12: n3 is draining",
       [](ModelCluster& c) { c.node(3).is_unlisted = true; }},
      {"a listed voter stays beside a node that is unlisted but not draining", "uuU", node_ids({1, 2, 3}), "",
       [](ModelCluster& c) { c.node(2).is_unlisted = true; }},
      {"a dead voter without a successor may return", "uux", node_ids({1, 2, 3}), ""},
      {"unless it is draining", "uuX", node_ids({1, 2, 3}), "12: n3 is dead"},
      {"or enlarges the quorum", "uuux", node_ids({1, 2, 3, 4}), "123: n4 is dead",
       [](ModelCluster& c) { c.options.replicas = 5; }},
      {"a voter that is up is not added twice", "uu", node_ids({1, 2}), ""},

      {"a learner finishes its move", "uuuu", node_ids({1, 2, 3}), "134: an earlier move was not finished",
       add_learner_4},
      {"a draining learner", "uuuU", node_ids({1, 2, 3}), "123: an earlier move was not finished", add_learner_4},
      {"a removed learner", "uuu", node_ids({1, 2, 3}), "123: an earlier move was not finished", add_learner_4},
      {"a busy learner", "uuuu", node_ids({1, 2, 3}), "123: an earlier move was not finished",
       [](ModelCluster& c) {
         add_learner_4(c);
         keep_4_busy(c);
       }},
      {"a learner that is no better", "uuuu", node_ids({1, 2, 3}), "123: an earlier move was not finished",
       [](ModelCluster& c) { c.range(1).descriptor.learners = node_ids({4}); }},
      {"another zone matters more than a learner", "uuxuu", node_ids({1, 2, 3}), "125: n3 is dead",
       [](ModelCluster& c) {
         add_learner_4(c);
         c.node(4).zone = c.node(2).zone;
       }},

      {"the successor is busy", "uuxu", node_ids({1, 2, 3}), "waits", keep_4_busy},
      {"too many moves", "uuux", node_ids({1, 2, 3, 4}), "waits",
       [](ModelCluster& c) { c.options.moves_per_node = 0; }},
      {"a healthy range waits for no move", "uuu", node_ids({1, 2, 3}), "",
       [](ModelCluster& c) { c.options.moves_per_node = 0; }},
  };
  for (const auto& row : rows) {
    ModelCluster cluster(row.nodes);
    cluster.add_range(row.voters);
    row.arrange(cluster);
    EXPECT_EQ(repairs_in(cluster), row.expected) << row.description;
  }
}

}  // namespace
}  // namespace quorate::ranges::replica_repair_test
