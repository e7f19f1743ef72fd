// Balancing under a steady load, with slow nodes and hot spots. It must reach its goal, and then stop.

#include <algorithm>
#include <map>
#include <set>
#include <string>
#include <vector>

#include "ranges/placement/blockers.h"
#include "ranges/sim/scenario_for_test.h"

namespace quorate::ranges::simulated {
namespace {

/// Nine servers, in three zones if the seed is even. The loads are a tenth of the real defaults.
class Balancing : public Scenario, public ::testing::WithParamInterface<std::uint64_t> {
 protected:
  static constexpr Number kServers = 9;
  static constexpr int kColdRanges = 18;

  static ServerOptions options() {
    return {{{.zone = GetParam() % 2 == 0 ? "zone" : "",
              .placement = {.merge_max_bytes = 0, .hot_load = 200},
              .split_load = 300}}};
  }
  static sim::NodeSettings servers() {
    sim::NodeSettings nodes = five_servers();
    nodes.node_count = kServers;
    nodes.options_seed = GetParam();
    while (!sim::host_config_of(nodes, 1).mesh.gossips) {  // otherwise no peer learns of a slow disk
      *nodes.options_seed += 1000;
    }
    return nodes;
  }

  Balancing() : Scenario(options(), servers(), GetParam()) {}
  void SetUp() override { start_cluster(); }

  static std::string cold_key(std::uint64_t number) { return "c" + std::to_string(100 + number); }
  void split_cold_ranges() {
    SplitCommand command;
    for (std::uint64_t number = 1; number < kColdRanges; ++number) {
      command.keys.push_back(cold_key(number));
    }
    run(command);
  }
  void set_draining(const std::vector<Number>& numbers, bool is_draining) {
    for (const Number number : numbers) {
      await("a registration", [&] { return key_space_on(kAdmin).range_table().nodes.contains(NodeId(number)); });
      run(DrainCommand{NodeId(number), is_draining});
    }
  }
  /// Each write takes a third of an election timeout. The disk counts as slow once the server has written.
  void slow_down(Number number) {
    sim::DiskBehaviour& disk = server(number).disk().behaviour;
    disk.latency_min = disk.latency_max = timeouts(0.3);
  }
  void write_to_cold_ranges() {
    puts_per_timeout_ = 10;
    draw_key_ = [this] { return cold_key(random_.between(0, kColdRanges - 1)); };
  }
  void write_to_hot_keys(std::uint64_t keys, int puts_per_timeout) {
    puts_per_timeout_ = puts_per_timeout;
    draw_key_ = [this, keys] { return "h" + std::to_string(100 + random_.between(0, keys - 1)); };
  }

  /// Keeps up the load until no replica has moved for 25 election timeouts. Fails if that does not happen.
  void settle() {
    for (int waited = 0, calm = 0; calm < 25 && !cluster.has_failed(); ++waited) {
      ASSERT_LT(waited, 150) << "balancing does not end" << cluster.describe();
      const auto before = voters();
      for (int i = 0; i < puts_per_timeout_; ++i) {
        const std::string key = draw_key_();
        send(key, putting(key, std::to_string(++puts_)));
        wait(1.0 / puts_per_timeout_);
      }
      wait(puts_per_timeout_ == 0 ? 1 : 0);
      const bool is_moving = std::ranges::count(key_space_on(kAdmin).steps(), Step::Kind::move, &Step::kind) != 0;
      calm = is_moving || voters() != before ? 0 : calm + 1;
    }
  }

  std::map<RangeId, std::vector<NodeId>> voters() const {
    std::map<RangeId, std::vector<NodeId>> all;
    for (const RangeState* state : ranges.present()) {
      all[state->descriptor.id] = state->descriptor.voters;
    }
    return all;
  }
  /// The sum of `amount` over each server's replicas.
  template <class Amount>
  std::vector<std::uint32_t> shares(Amount amount) const {
    std::vector<std::uint32_t> sums(kServers);
    for (const RangeView& view : key_space_on(kAdmin).ranges()) {
      std::set<std::uint64_t> zones;
      for (const NodeId voter : view.descriptor->voters) {
        sums.at(voter.value() - 1) += amount(view);
        zones.insert(GetParam() % 2 == 0 ? voter.value() % 3 : voter.value());
      }
      EXPECT_EQ(zones.size(), 3U) << text_of(*view.descriptor);
    }
    return sums;
  }
  std::vector<std::uint32_t> counts() const {
    return shares([](const RangeView&) { return 1U; });
  }
  std::map<RangeId, Blocker> blockers() const {
    return find_blockers(key_space_on(kAdmin).nodes(), key_space_on(kAdmin).ranges(), ranges.options().placement);
  }

 private:
  sim::Random random_{GetParam()};
  int puts_per_timeout_ = 0;
  std::function<std::string()> draw_key_;
  std::uint64_t puts_ = 0;
};

TEST_P(Balancing, NewNodesGetTheirShareOfSlowOnes) {
  const std::vector<Number> added = {4, 5, 6, 7, 8, 9};
  set_draining(added, true);
  split_cold_ranges();
  write_to_cold_ranges();
  const auto slow = static_cast<Number>(1 + GetParam() % 3);
  for (Number number = 1; number <= slow; ++number) {
    slow_down(number);
  }
  settle();
  ASSERT_FALSE(key_space_on(kAdmin).nodes().front().takes_replicas);
  set_draining(added, false);
  settle();
  EXPECT_EQ(counts(), std::vector<std::uint32_t>(kServers, 3 * kColdRanges / kServers));
  EXPECT_TRUE(blockers().empty());
}

TEST_P(Balancing, AFullNodeGetsNoReplicasAndIsNamed) {
  server(9).disk().behaviour.free_bytes = 1U << 20;
  wait(5);
  split_cold_ranges();
  settle();
  EXPECT_EQ(counts().back(), 0U);
  ASSERT_FALSE(blockers().empty());
  EXPECT_EQ(blockers().begin()->second, (Blocker{Blocker::Goal::even_counts, Blocker::Cause::node_full, NodeId(9)}));
}

TEST_P(Balancing, AHotIntervalSpreadsOverAllNodes) {
  split_cold_ranges();
  settle();
  write_to_hot_keys(256, 120);
  settle();
  const std::vector<std::uint32_t> loads = shares([](const RangeView& view) { return view.sustained_load; });
  EXPECT_LT(std::ranges::max(loads), 660U) << "of 1,200 requests a second; the mean is 400";
  EXPECT_GT(std::ranges::min(loads), 0U);
  EXPECT_LE(std::ranges::max(counts()) - std::ranges::min(counts()), 1U);
}

TEST_P(Balancing, OneHotKeyStaysInPlaceAndIsNamed) {
  split_cold_ranges();
  settle();
  const auto before = voters();
  write_to_hot_keys(1, 50);
  settle();
  EXPECT_EQ(voters(), before);
  EXPECT_EQ(key_space_on(kAdmin).locate("h100")->hot_key, "h100");
  EXPECT_EQ(blockers()[range("h100").id].cause, Blocker::Cause::single_key);
}

INSTANTIATE_TEST_SUITE_P(Seeds, Balancing, ::testing::Range<std::uint64_t>(1, 4));

}  // namespace
}  // namespace quorate::ranges::simulated
