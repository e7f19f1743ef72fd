// Recoveries that random runs do not reach. Seven servers without faults or balancing; the first is down at the start.
// The checker checks RG-7.

#include <algorithm>
#include <functional>
#include <string>
#include <vector>

#include <gtest/gtest.h>

#include "consensus/protocols/protocols.h"
#include "ranges/sim/clients.h"
#include "ranges/sim/cluster.h"
#include "ranges/sim/range_run.h"

namespace quorate::ranges::simulated {
namespace {

constexpr RangeId kFirst(1);

class Recovery : public ::testing::TestWithParam<std::uint64_t> {
 protected:
  static sim::RunSettings settings_of(std::uint64_t seed) {
    sim::RunSettings drawn = range_settings(seed, protocols::find("raft")->cores);
    drawn.nodes.log_tail_entries = 10'000;
    return drawn;
  }
  [[nodiscard]] ServerOptions options() const {
    KeySpaceOptions raw{.cores = settings.nodes.factory, .split_load = 0};
    raw.placement.balances = false;
    return {{raw}};
  }

  /// Bootstraps one range on the first three servers, and fills it. The last two servers do not vote in the range
  /// table.
  void SetUp() override {
    const std::vector<NodeId> all = ids({1, 2, 3, 4, 5, 6, 7});
    for (std::size_t i = 0; i < all.size(); ++i) {
      cluster.add_server(all, true).directory().disk->behaviour.writes_in_order = true;
    }
    for (Server* one : cluster.servers()) {
      cluster.start(*one);
    }
    cluster.on_range_changed = [](Server&) {};
    cluster.on_process_ended = [this](Server& ended) { clients.on_process_ended(ended); };
    ASSERT_TRUE(await([&] { return cluster.has_first_ranges(); }));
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
  const Descriptor& listed(const std::string& key) { return server(1).key_space().range_table().find(key)->descriptor; }
  void wait(int election_timeouts) { cluster.run_for(election_timeouts * cluster.election_timeout()); }
  bool await(const std::function<bool()>& done) { return cluster.run_until(60 * cluster.election_timeout(), done); }

  void send(AdminCommand command) {
    const Instant deadline = server(5).node().environment().clock.now() + 50 * cluster.election_timeout();
    is_done = false;
    server(5).key_space().run_admin_command(std::move(command), deadline,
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
      cluster.end(cluster.server(id), true);
      cluster.server(id).is_gone = true;
    }
    wait(10);
  }
  void cut_first_server_from(const Server& other) {
    cluster.network().block(server(1).number(), other.number());
    cluster.network().block(other.number(), server(1).number());
  }

  const sim::RunSettings settings = settings_of(GetParam());
  sim::RunResult result;
  Cluster cluster{settings, options(), sim::Random(GetParam()), result};
  Clients clients{cluster, sim::Random(GetParam())};
  bool is_done = false;
};

TEST_P(Recovery, ALateSplitDoesNotEraseTheKeysThatAReplacementNeeds) {
  const std::string key = key_of(1);
  const std::vector<NodeId> lost = ids({4, 6, 7});
  ASSERT_TRUE(carry_out(SplitCommand{{key}}));
  const RangeId child = server(5).key_space().range_table().find(key)->descriptor.id;
  ASSERT_TRUE(move(child, {4, 6, 7}));
  lose(lost);
  Server& leader = server(3);
  const auto leads_other_group = [&leader](GroupId group) {
    return group != group_of(kFirst) && leader.node().host().status(group).role == consensus::Role::leader;
  };
  while (std::ranges::any_of(leader.node().host().groups(), leads_other_group)) {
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
  cluster.note_survivors();
  send(RecoverCommand{child, lost});
  const auto has_replacement = [&] { return server(1).key_space().range_table().replaced.contains(child); };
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

  ASSERT_TRUE(await([&] { return server(1).state_machine_of(listed(key).id) != nullptr; }));
  EXPECT_TRUE(await([&] { return server(1).state_machine_of(kFirst)->state().descriptor.end == key; }));
}

TEST_P(Recovery, AnOldReplicaStaysWhileTheReplacementHasOneVoter) {
  const std::vector<NodeId> lost = ids({6, 7});
  ASSERT_TRUE(move(kFirst, {2, 6, 7}));
  lose(lost);
  cluster.start(server(1));
  wait(10);
  cluster.note_survivors();
  send(RecoverCommand{kFirst, lost});

  ASSERT_TRUE(await([&] { return server(1).state_machine_of(kFirst) == nullptr; }));
  EXPECT_NE(listed("").id, kFirst);
  EXPECT_GT(listed("").voters.size(), 1U);
}

INSTANTIATE_TEST_SUITE_P(Seeds, Recovery, ::testing::Range<std::uint64_t>(1, 13));

}  // namespace
}  // namespace quorate::ranges::simulated
