#include <gtest/gtest.h>

#include "ranges/placement/cluster_for_test.h"

namespace quorate::ranges::node_removal_test {
namespace {

const std::vector<NodeId> kFirstNode = node_ids({1});
const std::vector<NodeId> kThirdNode = node_ids({3});
const std::vector<NodeId> kNextVoters = node_ids({1, 3, 4});

void as_it_is(ModelCluster&) {}
void add_learner_4(ModelCluster& c) { c.range(1).descriptor.learners = node_ids({4}); }
void await_copy_on_3(ModelCluster& c) { c.node(3).has_uninitialized_replicas = true; }
void split_first_range(ModelCluster& c) { c.range(1).descriptor.end = c.range(1).descriptor.start + "a"; }

// Two ranges cover all keys. Both are on nodes 1 to 3.
TEST(NodeRemoval, IsRefusedWhileARangeMayNeedTheNode) {
  constexpr const char* kAllowed = "allowed";
  const struct {
    const char* description;
    const char* nodes;
    std::uint64_t leaving;
    const char* expected;
    void (*arrange)(ModelCluster&) = as_it_is;
  } rows[] = {
      {"a majority stays", "uuuu", 1, kAllowed},
      {"the node is down", "duuu", 1, kAllowed},
      {"another voter is down", "uudu", 1, "for a majority"},
      {"both are down", "dudu", 1, "for a majority"},
      {"the node lags", "uuuu", 1, kAllowed, [](ModelCluster& c) { c.range(1).view.pending = kFirstNode; }},
      {"another voter lags", "uuuu", 1, "for a majority",
       [](ModelCluster& c) { c.range(1).view.pending = kThirdNode; }},
      {"a joint change", "uuuu", 1, "for a majority", [](ModelCluster& c) { c.range(1).descriptor.is_joint = true; }},
      {"the node has no replica", "uudu", 4, kAllowed},
      {"a learner may have been promoted", "uuud", 4, "for a majority", add_learner_4},
      {"the next voters need it", "uudu", 4, "may be moving",
       [](ModelCluster& c) { c.range(1).view.next_voters = kNextVoters; }},
      {"the next voters can spare it", "uuuu", 4, kAllowed,
       [](ModelCluster& c) { c.range(1).view.next_voters = kNextVoters; }},
      {"it is not among the next voters", "uuud", 2, kAllowed,
       [](ModelCluster& c) { c.range(1).view.next_voters = kFirstNode; }},
      {"another next voter lags", "uuuu", 4, "may be moving",
       [](ModelCluster& c) {
         c.range(1).view.next_voters = kNextVoters;
         c.range(1).view.pending = kThirdNode;
       }},
      {"it will be the only voter", "uuuu", 1, "may be moving",
       [](ModelCluster& c) { c.range(1).view.next_voters = kFirstNode; }},
      {"the view is stale", "uuuu", 4, "may be moving", [](ModelCluster& c) { c.range(1).view.is_stale = true; }},
      {"a dead learner", "uuux", 4, kAllowed, add_learner_4},
      {"no leader", "dudu", 4, "has no leader", [](ModelCluster& c) { c.range(1).view.leader = NodeId(); }},
      {"another voter awaits a copy", "uuuu", 1, "waits for the copy", await_copy_on_3},
      {"the node itself awaits a copy", "uuuu", 3, kAllowed, await_copy_on_3},
      {"the node shares no range with that voter", "uuuu", 4, kAllowed, await_copy_on_3},
      {"a dead node sends no copy", "xuuu", 1, kAllowed, await_copy_on_3},
      {"the voter that awaits a copy is down", "uuduu", 1, kAllowed,
       [](ModelCluster& c) {
         await_copy_on_3(c);
         c.range(1).descriptor.voters = c.range(2).descriptor.voters = node_ids({1, 2, 3, 4, 5});
       }},
      {"several nodes", "uuuu", 0, "one at a time"},
      {"several nodes, before the first range", "uuuu", 0, kAllowed, [](ModelCluster& c) { c.ranges.clear(); }},
      {"one node, before the first range", "uuuu", 1, kAllowed, [](ModelCluster& c) { c.ranges.clear(); }},
      {"the node serves no ranges", "uuuu", 9, kAllowed},
      {"unlisted", "Uuuu", 1, "still being drained", [](ModelCluster& c) { c.node(1).is_unlisted = true; }},
      {"unlisted and down", "Duuu", 1, kAllowed, [](ModelCluster& c) { c.node(1).is_unlisted = true; }},
      {"unlisted and drained", "uuuU", 4, kAllowed, [](ModelCluster& c) { c.node(4).is_unlisted = true; }},
      {"a child is not listed", "uuud", 4, "has just split", split_first_range},
      {"the last child is not listed", "uuuu", 4, "has just split",
       [](ModelCluster& c) { c.ranges.erase(RangeId(2)); }},
      {"a dead node has no new child", "uuux", 4, kAllowed, split_first_range},
      {"a child is listed before its parent", "uuuu", 4, kAllowed,
       [](ModelCluster& c) { c.range(1).descriptor.end.clear(); }},
  };
  for (const auto& row : rows) {
    ModelCluster cluster(row.nodes);
    cluster.add_range(node_ids({1, 2, 3}));
    cluster.add_range(node_ids({1, 2, 3})).descriptor.end.clear();
    row.arrange(cluster);
    const std::string verdict = needs(cluster.nodes, cluster.views(), NodeId(row.leaving)).value_or(kAllowed);
    EXPECT_TRUE(verdict.contains(row.expected)) << row.description << ": " << verdict;
  }
}

}  // namespace
}  // namespace quorate::ranges::node_removal_test
