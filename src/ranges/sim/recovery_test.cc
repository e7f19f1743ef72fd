// Recoveries that random runs do not reach. Seven servers without faults or balancing; the first is down at the start.
// The checker checks RG-7.

#include <algorithm>
#include <functional>
#include <string>
#include <vector>

#include <gtest/gtest.h>

#include "consensus/protocols/protocols.h"
#include "ranges/sim/clients.h"
#include "ranges/sim/range_observer.h"
#include "ranges/sim/workload.h"

namespace quorate::ranges::simulated {
namespace {

constexpr RangeId kFirst(1);

class Recovery : public ::testing::TestWithParam<std::uint64_t>, public sim::ClusterObserver {
 protected:
  static sim::NodeSettings settings_of(std::uint64_t seed) {
    sim::NodeSettings drawn = sim::draw_settings(seed, protocols::find("raft")->cores, {ranges_product()}).nodes;
    drawn.node_count = 7;
    drawn.writes_in_order = true;
    drawn.log_tail_entries = 10'000;
    return drawn;
  }
  static ServerOptions options() {
    KeySpaceOptions raw{.split_load = 0};
    raw.placement.balances = false;
    return {{raw}};
  }

  ~Recovery() override { cluster.remove_servers(); }
  void on_process_ended(Server& ended) override { clients.on_process_ended(ended); }

  /// Bootstraps one range on the first three servers, and fills it. The last two servers do not vote in the range
  /// table.
  void SetUp() override {
    cluster.observers.push_back(this);
    cluster.add_initial_daemons();
    ranges.observe(cluster.check_cores(), nullptr);
    cluster.start_all();
    ASSERT_TRUE(await([&] { return ranges.has_first_ranges(); }));
    clients.start(3 * cluster.election_timeout());
    wait(12);
    ASSERT_TRUE(move(kFirst, {1, 2, 3}));
    wait(3);
    cluster.end(server(1), false);
    wait(5);
  }
  void TearDown() override { EXPECT_EQ(result.violation, ""); }

  static std::vector<NodeId> ids(const std::vector<std::uint64_t>& numbers) {
    return std::vector<NodeId>(numbers.begin(), numbers.end());
  }
  Server& server(std::uint64_t number) { return cluster.server(NodeId(number)); }
  /// The range table's entry for `key`, as the first server knows it.
  const Descriptor& listed(const std::string& key) {
    return key_space_of(server(1)).range_table().find(key)->descriptor;
  }
  void wait(int election_timeouts) { cluster.run_for(election_timeouts * cluster.election_timeout()); }
  bool await(const std::function<bool()>& done) { return cluster.run_until(60 * cluster.election_timeout(), done); }

  void send(AdminCommand command) {
    const Instant deadline = server(5).now() + 50 * cluster.election_timeout();
    is_done = false;
    key_space_of(server(5)).run_admin_command(std::move(command), deadline,
                                              Callback<const Status&>::to<&Recovery::on_ended>(this));
  }
  void on_ended(std::uint64_t, const Status& status) { is_done = status.has_value(); }
  bool carry_out(AdminCommand command) {
    send(std::move(command));
    return await([this] { return is_done; });
  }
  bool move(RangeId range, const std::vector<std::uint64_t>& voters) {
    return carry_out(StepCommand{{.kind = Step::Kind::move, .range = range, .voters = ids(voters)}});
  }

  void lose(const std::vector<NodeId>& lost) {
    wait(3);
    for (const NodeId id : lost) {
      cluster.lose(cluster.server(id));
    }
    wait(10);
  }
  void cut_first_server_from(const Server& other) {
    cluster.network().block(server(1).number(), other.number());
    cluster.network().block(other.number(), server(1).number());
  }

  sim::RunResult result;
  Cluster cluster{settings_of(GetParam()), sim::Random(GetParam()), result};
  RangeObserver ranges{cluster, options()};
  Clients clients{ranges, sim::Random(GetParam())};
  bool is_done = false;
};

TEST_P(Recovery, ALateSplitDoesNotEraseTheKeysThatAReplacementNeeds) {
  const std::string key = key_of(1);
  const std::vector<NodeId> lost = ids({4, 6, 7});
  ASSERT_TRUE(carry_out(SplitCommand{{key}}));
  const RangeId child = key_space_of(server(5)).range_table().find(key)->descriptor.id;
  ASSERT_TRUE(move(child, {4, 6, 7}));
  lose(lost);
  Server& leader = server(3);
  const auto leads_other_group = [&leader](GroupId group) {
    return group != group_of(kFirst) && leader.host().status(group).role == consensus::Role::leader;
  };
  while (std::ranges::any_of(leader.host().groups(), leads_other_group)) {
    cluster.end(leader, false);
    cluster.start(leader);
    wait(10);
    ASSERT_FALSE(cluster.has_failed());
  }
  ASSERT_TRUE(carry_out(StepCommand{{.kind = Step::Kind::lead, .range = kFirst, .leader = leader.id()}}));

  // Without the parent's leader, the first server stays before the split. It has the last copy of the child's keys.
  cut_first_server_from(leader);
  cluster.start(server(1));
  wait(15);
  ranges.note_survivors();
  send(RecoverCommand{child, lost});
  const auto has_replacement = [&] { return key_space_of(server(1)).range_table().replaced.contains(child); };
  ASSERT_TRUE(await(has_replacement));

  // It restarts, and gets the split before it may bootstrap the replacement.
  cluster.end(server(1), false);
  cluster.start(server(1));
  ASSERT_TRUE(await(has_replacement));
  cluster.network().heal_all();
  for (const Server* other : cluster.servers([&](const Server& one) { return &one != &leader; })) {
    cut_first_server_from(*other);
  }
  clients.start(10 * cluster.election_timeout());
  wait(3);
  cluster.network().heal_all();

  ASSERT_TRUE(await([&] { return state_machine_of(server(1), listed(key).id) != nullptr; }));
  EXPECT_TRUE(await([&] { return state_machine_of(server(1), kFirst)->state().descriptor.end == key; }));
}

TEST_P(Recovery, AnOldReplicaStaysWhileTheReplacementHasOneVoter) {
  const std::vector<NodeId> lost = ids({6, 7});
  ASSERT_TRUE(move(kFirst, {2, 6, 7}));
  lose(lost);
  cluster.start(server(1));
  wait(10);
  ranges.note_survivors();
  send(RecoverCommand{kFirst, lost});

  ASSERT_TRUE(await([&] { return state_machine_of(server(1), kFirst) == nullptr; }));
  EXPECT_NE(listed("").id, kFirst);
  EXPECT_GT(listed("").voters.size(), 1U);
}

INSTANTIATE_TEST_SUITE_P(Seeds, Recovery, ::testing::Range<std::uint64_t>(1, 13));

}  // namespace
}  // namespace quorate::ranges::simulated
