// Recoveries that random runs do not reach. Seven servers without faults or balancing; the first is down at the start.
// The checker checks RG-7.

#include <algorithm>
#include <string>
#include <vector>

#include <gtest/gtest.h>

#include "ranges/sim/clients.h"
#include "ranges/sim/run/workload.h"
#include "ranges/sim/scenario_for_test.h"

namespace quorate::ranges::simulated {
namespace {

constexpr RangeId kFirst(1);

class Recovery : public Scenario, public ::testing::WithParamInterface<std::uint64_t> {
 protected:
  static sim::NodeSettings settings_of(std::uint64_t seed) {
    sim::NodeSettings drawn = sim::draw_settings(seed, protocols::find("raft")->cores, {ranges_product()}).nodes;
    drawn.node_count = 7;
    drawn.writes_in_order = true;
    drawn.log_tail_entries = 10'000;
    return drawn;
  }

  Recovery() : Scenario(key_space(KeySpaceKind::raw), settings_of(GetParam()), GetParam()) {}
  ~Recovery() override { cluster.remove_servers(); }  // their requests refer to the clients
  void on_process_ended(Server& ended) override { clients.on_process_ended(ended); }

  /// Bootstraps one range on the first three servers, and fills it. The last two servers do not vote in the range
  /// table.
  void SetUp() override {
    start_cluster();
    ASSERT_FALSE(cluster.has_failed());
    clients.start(timeouts(3));
    wait(12);
    move("", {1, 2, 3});
    wait(3);
    crash(1);
    wait(5);
  }

  /// The range table's entry for `key`, as the first server knows it.
  const Descriptor& listed(const std::string& key) { return key_space_on(1).range_table().find(key)->descriptor; }
  void lose(const std::vector<NodeId>& lost) {
    wait(3);
    for (const NodeId id : lost) {
      cluster.lose(cluster.server(id));
    }
    wait(10);
  }

  Clients clients{ranges, sim::Random(GetParam())};
};

TEST_P(Recovery, ALateSplitDoesNotEraseTheKeysThatAReplacementNeeds) {
  const std::string key = key_of(1);
  const std::vector<NodeId> lost = ids({4, 6, 7});
  split(key);
  const RangeId child = range(key).id;
  move(key, {4, 6, 7});
  lose(lost);
  const auto leads_other_group = [&](GroupId group) {
    return group != group_of(kFirst) && server(3).host().status(group).role == consensus::Role::leader;
  };
  while (std::ranges::any_of(server(3).host().groups(), leads_other_group)) {
    crash(3);
    start(3);
    wait(10);
    ASSERT_FALSE(cluster.has_failed());
  }
  lead("", 3);

  // Without the parent's leader, the first server stays before the split. It has the last copy of the child's keys.
  cut(1, 3);
  start(1);
  wait(15);
  ranges.note_survivors();
  send(RecoverCommand{child, lost});
  const auto has_replacement = [&] { return key_space_on(1).range_table().replaced.contains(child); };
  ASSERT_TRUE(await("the replacement", has_replacement));

  // It restarts, and gets the split before it may bootstrap the replacement.
  crash(1);
  start(1);
  ASSERT_TRUE(await("the replacement", has_replacement));
  heal();
  for (const Server* other : cluster.servers([](const Server& one) { return one.number() != 3; })) {
    cut(1, other->number());
  }
  clients.start(timeouts(10));
  wait(3);
  heal();

  ASSERT_TRUE(await("its replica", [&] { return state_machine_of(server(1), listed(key).id) != nullptr; }));
  EXPECT_TRUE(await("the split", [&] { return state_machine_of(server(1), kFirst)->state().descriptor.end == key; }));
}

TEST_P(Recovery, AnOldReplicaStaysWhileTheReplacementHasOneVoter) {
  const std::vector<NodeId> lost = ids({6, 7});
  move("", {2, 6, 7});
  lose(lost);
  start(1);
  wait(10);
  ranges.note_survivors();
  send(RecoverCommand{kFirst, lost});

  ASSERT_TRUE(await("the removal", [&] { return state_machine_of(server(1), kFirst) == nullptr; }));
  EXPECT_NE(listed("").id, kFirst);
  EXPECT_GT(listed("").voters.size(), 1U);
}

INSTANTIATE_TEST_SUITE_P(Seeds, Recovery, ::testing::Range<std::uint64_t>(1, 13));

}  // namespace
}  // namespace quorate::ranges::simulated
