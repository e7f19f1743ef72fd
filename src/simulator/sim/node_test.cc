// node::Node without any product, on simulated hosts. The node owns the membership itself.

#include "node/node.h"

#include <map>
#include <set>

#include <gtest/gtest.h>

#include "base/text.h"
#include "consensus/protocols/each_protocol_for_test.h"
#include "node/member_group.h"
#include "service/engine/request_engine.h"
#include "simulator/sim/cluster.h"

namespace quorate::sim {
namespace {

using ChangeKind = service::MemberChange::Kind;
constexpr GroupId kFirstSum(1'000'000);
constexpr GroupId kSecondSum(1'000'001);

/// A service and its state machine. Its only record holds the applied index and the sum.
class Sum final : public service::ReplicatedService, private service::ServiceState, private group::StateMachine {
 public:
  explicit Sum(const service::GroupContext& at)
      : records_(at.records),
        context_(at.config, at.group, at.self, at.incarnation, at.clock, at.loop, at.traces, *this) {}

  group::StateMachine& state_machine() override { return *this; }
  group::GroupEvents& events() override { return engine_; }
  void attach(group::Replica& replica) override { engine_.attach(replica); }
  Ticket propose(Buffer command, Instant deadline, service::ResponseCallback to) {
    return engine_.write(1, std::move(command), deadline, to);
  }
  Ticket change_members(service::MemberChange change, Instant deadline, service::ResponseCallback to) override {
    return engine_.change_members(std::move(change), deadline, to);
  }
  void abandon(Ticket ticket) override { engine_.abandon(ticket); }
  std::size_t pending() const override { return engine_.pending(); }
  void shut_down() override { engine_.shut_down(); }

 private:
  using Sums = std::map<LogIndex, std::uint64_t>;  ///< the sum at each applied index

  static Sums decode(ByteView record) {
    const std::vector<std::string_view> tokens = split(record, ' ');
    return {{LogIndex(*parse_number(tokens[0])), *parse_number(tokens[1])}};
  }
  Buffer key() const {
    return Buffer::adopt(std::string(group::RecordSpace{context_.group, generation_}.first().view()) + "sum");
  }

  std::optional<Version> first_version_of(std::uint8_t, ByteView) const override { return 0; }

  Result<LogIndex> recover(Generation generation) override {
    generation_ = generation;
    sums_ = decode(records_.get_blocking(key().view())->value_or(Buffer::copy_of("0 0")).view());
    return applied();
  }
  group::WorkStatus apply(const EntryId& id, const Buffer& bytes, group::Work& work, Callback<>) override {
    const group::Command command = *group::decode_command(bytes.view());
    work.spend(1);
    skip(id.index);
    sums_[id.index] += *parse_number(command.request);
    if (service::Request* request = engine_.on_applied(command.header.request)) {
      engine_.complete(*request, {.body = Buffer::adopt(std::to_string(sums_[id.index]))});
    }
    return group::WorkStatus::done;
  }
  void skip(LogIndex index) override { sums_.emplace(index, sums_.rbegin()->second); }
  LogIndex applied() const override { return sums_.rbegin()->first; }
  LogIndex collect(LogIndex durable, env::RecordBatch& batch) override {
    batch.put(key(), Buffer::adopt(std::to_string(durable.value()) + " " + std::to_string(sums_.at(durable))));
    return durable;
  }
  void begin_restore(Generation generation) override { restored_generation_ = generation; }
  Status restore(ByteView, ByteView record) override {
    restored_ = decode(record);
    return {};
  }
  Result<LogIndex> finish_restore() override { return restored_.begin()->first; }
  void adopt_restored() override {
    generation_ = restored_generation_;
    sums_ = restored_;
    engine_.on_state_replaced();
  }
  void abandon_restore() override {}
  void hash_into(Hasher& hasher) const override { hasher.add(sums_.rbegin()->second); }

  env::RecordStore& records_;
  service::EngineContext context_;
  service::RequestEngine engine_{context_};
  Generation generation_, restored_generation_;
  Sums sums_, restored_;
};

/// A service with one Sum per group.
struct Sums final : Service {
  explicit Sums(node::Node& its_node) : node(its_node) {}
  [[nodiscard]] std::string name() const override { return "sums"; }
  [[nodiscard]] Status open() override { return add(kFirstSum); }
  void shut_down() override {}

  Status add(GroupId group) {
    sums[group] = std::make_unique<Sum>(node.group_context_of({.id = group}));
    return node.start_following_group(*this, {.id = group}, *sums[group]);
  }
  void on_removed(std::uint64_t group) { sums.erase(GroupId(group)); }

  node::Node& node;
  std::map<GroupId, std::unique_ptr<Sum>> sums;
};

/// A daemon of a chosen version. It records that it has failed or was removed, and keeps running.
struct TestDaemon final : Daemon {
  using Daemon::Daemon;

  node::NodeOptions options_for(const cluster::Opening& opening) override {
    node::NodeOptions options = Daemon::options_for(opening);
    options.published.client_urls = {"http://clients"};
    options.service.strict_reconfiguration = is_strict;
    options.core.version = options.service.version = options.host.mesh.version = version;
    options.service.max_cluster_version = max_cluster_version;
    options.host.mesh.oldest_cluster_version = oldest_cluster_version;
    is_removed = false;
    return options;
  }
  void on_failed(const Error& reason) override { failure = reason.text; }
  void on_removed(std::string_view /*reason*/) override { is_removed = true; }
  [[nodiscard]] Sums& sums() const { return static_cast<Sums&>(*find_service("sums")); }

  Version version = kNewestVersion;
  Version max_cluster_version = 0;
  Version oldest_cluster_version = kOldestVersion;
  bool is_strict = true;  ///< ServiceConfig::strict_reconfiguration
  std::string failure;
  bool is_removed = false;
};

class NodeWithoutProduct : public testing::TestWithParam<const consensus::Protocol*> {
 protected:
  /// Servers 1 to 3 are the initial members.
  NodeWithoutProduct() {
    cluster_.services.emplace_back([](Server&, node::Node& node) { return std::make_unique<Sums>(node); });
    std::vector<NodeId> members = cluster_.initial_members();
    for (int i = 0; i < 3; ++i) {
      cluster_.add<TestDaemon>(cluster_.next_identity(members, true));
    }
    members.emplace_back(4);
    cluster_.add<TestDaemon>(cluster_.next_identity(members, false));
  }
  void TearDown() override { EXPECT_EQ(result_.violation, ""); }

  static NodeSettings settings() {
    constexpr Duration kTimeout = std::chrono::milliseconds(100);
    return {.factory = GetParam()->cores,
            .core = {.heartbeat_interval = kTimeout / 5, .election_timeout = kTimeout},
            .service = {.steady_link_after = kTimeout, .election_timeout = kTimeout},
            .log = {.segment_bytes = 1U << 16},
            .log_tail_entries = 2};  // so a new member gets snapshots
  }
  TestDaemon& at(std::uint32_t index) { return cluster_.server<TestDaemon>(index); }
  service::ClusterMembers& members_at(std::uint32_t index) { return at(index).node().member_sync().members(); }

  void crash(std::uint32_t index) { cluster_.end(at(index), false); }
  void start_and_wait(std::initializer_list<std::uint32_t> indexes) {
    for (const std::uint32_t index : indexes) {
      cluster_.start(at(index));
    }
    for (const std::uint32_t index : indexes) {
      ASSERT_TRUE(run_until([&] { return at(index).node().is_ready(); })) << index << at(index).failure;
    }
    settle();
  }
  bool run_until(const std::function<bool()>& done) {
    return cluster_.run_until(100 * cluster_.election_timeout(), done);
  }
  void settle() { cluster_.run_for(10 * cluster_.election_timeout()); }

  /// Makes a request, and returns its response.
  service::Response await(const std::function<void(service::ResponseCallback)>& invoke) {
    response_.reset();
    invoke(service::ResponseCallback::to<&NodeWithoutProduct::on_response>(this));
    run_until([this] { return response_.has_value(); });
    return response_.value_or(service::Response{.outcome = service::Outcome::timed_out});
  }
  void on_response(std::uint64_t, const service::Response& response) { response_ = response; }
  std::string add(std::uint32_t index, const char* number, GroupId group = kFirstSum) {
    Sum& sum = *at(index).sums().sums.at(group);
    return std::string(await([&](auto to) { sum.propose(Buffer::copy_of(number), Instant::max(), to); }).body.view());
  }
  service::Outcome change(std::uint32_t index, ChangeKind kind, std::uint32_t member) {
    const service::MemberChange wanted{
        .kind = kind, .node = NodeId(member), .urls = kind == ChangeKind::add ? peer_url_of(member) : ""};
    return await([&](auto to) { members_at(index).change(wanted, Instant::max(), to); }).outcome;
  }
  /// Returns why `member` must not stop now; empty if it may.
  std::string stop_blocker(std::uint32_t member) {
    std::optional<std::string> blocker;
    at(member).node().check_stop(NodeId(member), [&blocker](const std::string& found) { blocker = found; });
    run_until([&blocker] { return blocker.has_value(); });
    return blocker.value();
  }
  /// Makes the member the leader of all groups.
  void transfer_all_to(std::uint32_t index) {
    for (const GroupId group : at(index).host().groups()) {
      cluster_.leader_of(group)->host().replica(group).transfer_leadership(NodeId(index));
      settle();
      ASSERT_EQ(cluster_.leader_of(group), &at(index));
    }
  }
  Version version_at(std::uint32_t index) { return at(index).node().host().replica(kFirstSum).cluster_version(); }

  RunResult result_;
  Cluster cluster_{settings(), Random(1), result_};
  std::optional<service::Response> response_;
};
INSTANTIATE_TEST_SUITE_P(All, NodeWithoutProduct, protocols::each_ordered(), protocols::name_of_case);

TEST_P(NodeWithoutProduct, AFourthMemberJoinsAndAFounderLeavesForGood) {
  start_and_wait({1, 2, 3});
  EXPECT_EQ(add(1, "5"), "5");
  EXPECT_EQ(add(2, "5"), "10");
  settle();
  ASSERT_EQ(change(2, ChangeKind::add, 4), service::Outcome::ok);
  start_and_wait({4});
  EXPECT_TRUE(at(4).node().host().status(kFirstSum).membership.is_voter(NodeId(4)));
  EXPECT_EQ(add(4, "1"), "11");
  EXPECT_EQ(at(4).node().name_of(NodeId(1)), "n1");
  EXPECT_EQ(members_at(1).published().at(NodeId(4)).client_urls, std::vector<std::string>{"http://clients"});

  ASSERT_EQ(change(4, ChangeKind::remove, 1), service::Outcome::ok);
  ASSERT_TRUE(run_until([&] { return at(1).is_removed; }));
  settle();
  for (const std::uint32_t index : {1U, 2U, 3U, 4U}) {
    crash(index);
  }
  start_and_wait({3, 4});  // they know each other only from their data
  EXPECT_EQ(add(3, "1"), "12");
  EXPECT_EQ(members_at(4).all_ids().size(), 4U);
  EXPECT_EQ(members_at(4).published().size(), 3U);
  at(1).is_leaving = true;  // so it may refuse to start
  cluster_.start(at(1));
  EXPECT_TRUE(run_until([&] { return at(1).is_gone || at(1).is_removed; }));
}

TEST_P(NodeWithoutProduct, AMemberFindsALeaderThatWasAddedWhileItWasDown) {
  at(1).is_strict = at(2).is_strict = false;  // a strict cluster adds no member while one is down
  start_and_wait({1, 2, 3});
  crash(3);
  settle();
  ASSERT_EQ(change(1, ChangeKind::add, 4), service::Outcome::ok);
  start_and_wait({4});
  transfer_all_to(4);
  start_and_wait({3});
  EXPECT_EQ(members_at(3).status().leader, NodeId(4));
}

TEST_P(NodeWithoutProduct, AMemberMustNotStopWhileAnotherVoterLacksCommittedEntries) {
  start_and_wait({1, 2, 3});
  transfer_all_to(1);
  EXPECT_EQ(stop_blocker(2), "");
  at(3).disk().hang(8 * cluster_.election_timeout());
  EXPECT_EQ(add(1, "5"), "5");
  EXPECT_EQ(stop_blocker(2), "sums would have no quorum without n2: n3 lacks data");
  settle();
  EXPECT_EQ(stop_blocker(2), "");
}

TEST_P(NodeWithoutProduct, TheClustersVersionRisesWithTheLastMemberAndStays) {
  constexpr Version kLater = kNewestVersion + 1;
  at(1).version = at(2).version = kLater;
  start_and_wait({1, 2, 3});
  EXPECT_EQ(version_at(1), kNewestVersion);
  crash(3);
  at(3).version = kLater;
  start_and_wait({3});
  EXPECT_EQ(version_at(1), kLater);
  crash(3);
  at(3).version = kNewestVersion;
  cluster_.start(at(3));
  EXPECT_TRUE(at(3).failure.contains("start this node with that program")) << at(3).failure;
}

TEST_P(NodeWithoutProduct, OneMemberHoldsTheClustersVersionButCannotLowerIt) {
  constexpr Version kOld = kNewestVersion;
  constexpr Version kLater = kNewestVersion + 1;
  const auto restart_with = [this](std::uint32_t index, Version version, Version limit) {
    crash(index);
    at(index).version = version;
    at(index).max_cluster_version = limit;
    start_and_wait({index});
    EXPECT_EQ(at(index).failure, "");
    return version_at(index);
  };
  at(1).version = at(2).version = at(3).version = kLater;
  at(3).max_cluster_version = kOld;
  start_and_wait({1, 2, 3});
  EXPECT_EQ(version_at(1), kOld) << "a new cluster rises to the limit";
  EXPECT_EQ(restart_with(2, kOld, 0), kOld);
  EXPECT_EQ(restart_with(2, kLater, 0), kOld);
  EXPECT_EQ(restart_with(3, kLater, 0), kLater);
  EXPECT_EQ(restart_with(3, kLater, kOld), kLater);
}

TEST_P(NodeWithoutProduct, AMemberStopsWhilePeersOfTheLastReleaseHoldAnUnsupportedVersion) {
  for (const std::uint32_t index : {1U, 2U, 3U}) {
    at(index).oldest_cluster_version = 0;
    at(index).max_cluster_version = kOldestVersion - 1;
  }
  start_and_wait({1, 2, 3});
  crash(3);
  at(3).oldest_cluster_version = kOldestVersion;
  at(3).max_cluster_version = 0;
  cluster_.start(at(3));
  ASSERT_TRUE(run_until([this] { return !at(3).failure.empty(); }));
  EXPECT_TRUE(at(3).failure.contains("release that hold first")) << at(3).failure;
  EXPECT_FALSE(at(3).node().is_ready());

  for (const std::uint32_t index : {3U, 2U, 1U}) {
    crash(index);
    at(index).max_cluster_version = 0;
  }
  at(3).failure.clear();
  start_and_wait({1, 2});
  start_and_wait({3});
  EXPECT_EQ(at(3).failure, "");
}

TEST_P(NodeWithoutProduct, AServiceStartsAndRemovesAGroupWhileTheNodeRuns) {
  start_and_wait({1, 2, 3});
  for (const std::uint32_t index : {1U, 2U, 3U}) {
    ASSERT_TRUE(at(index).sums().add(kSecondSum));
  }
  settle();
  EXPECT_EQ(add(1, "7", kSecondSum), "7");
  ASSERT_EQ(change(1, ChangeKind::remove, 3), service::Outcome::ok);
  EXPECT_TRUE(run_until([&] { return at(1).node().host().status(kSecondSum).membership.voters.size() == 2; }));

  EXPECT_FALSE(at(1).node().remove_group(node::MemberGroup::kGroup, {}));
  Sums& sums = at(1).sums();
  ASSERT_TRUE(at(1).node().remove_group(kSecondSum, Callback<>::to<&Sums::on_removed>(&sums, kSecondSum.value())));
  EXPECT_EQ(at(1).node().groups_of(sums), std::vector{kFirstSum});
  ASSERT_TRUE(run_until([&] { return sums.sums.size() == 1; }));
  settle();
  EXPECT_EQ(add(1, "1"), "1");
  crash(1);
  start_and_wait({1});
  EXPECT_TRUE(at(1).node().host().absent_groups().empty());
}

TEST_P(NodeWithoutProduct, ItsHealthNamesTheServiceWithoutALeader) {
  start_and_wait({1, 2, 3});
  crash(2);
  crash(3);
  settle();
  const health::NodeReport report = at(1).node().health().report();
  ASSERT_EQ(report.services.size(), 2U);
  EXPECT_EQ(report.services[0].name + " " + report.services[1].name, "members sums");
  EXPECT_TRUE(report.services[1].leader.is_none());
  EXPECT_EQ(std::ranges::count(report.peers, false, &health::PeerReport::is_linked), 2);
}

struct DaemonWithDetours final : Daemon {
  using Daemon::Daemon;
  node::NodeOptions options_for(const cluster::Opening& opening) override {
    node::NodeOptions options = Daemon::options_for(opening);
    options.host.mesh.gossips = options.host.mesh.uses_detours = true;
    options.host.leader_priority = priority;
    return options;
  }
  std::optional<std::uint32_t> priority;
};

/// One member for each of the given leader priorities.
struct RankedMembers {
  static constexpr Duration kTimeout = std::chrono::milliseconds(100);

  RankedMembers(const consensus::Protocol& protocol, const std::vector<std::uint32_t>& priorities, std::uint64_t seed)
      : cluster(settings_of(protocol, priorities.size(), seed), Random(seed), result) {
    for (const std::uint32_t priority : priorities) {
      cluster.add<DaemonWithDetours>(cluster.next_identity(cluster.initial_members(), true)).priority = priority;
    }
    cluster.services.emplace_back([](Server&, node::Node& node) { return std::make_unique<Sums>(node); });
    cluster.start_all();
    count_changes(12);
  }
  static NodeSettings settings_of(const consensus::Protocol& protocol, std::size_t count, std::uint64_t seed) {
    NodeSettings settings{.node_count = static_cast<std::uint32_t>(count),
                          .factory = protocol.cores,
                          .core = {.heartbeat_interval = kTimeout / 5, .election_timeout = kTimeout},
                          .service = {.steady_link_after = kTimeout, .election_timeout = kTimeout},
                          .log = {.segment_bytes = 1U << 16}};
    settings.options_seed = seed;
    return settings;
  }
  /// Runs for some election timeouts, and returns how often the leader has changed.
  int count_changes(int timeouts) {
    int changes = 0;
    for (; timeouts > 0; --timeouts) {
      cluster.run_for(kTimeout);
      const Server* const now = cluster.leader_of(kFirstSum);
      changes += now != nullptr && std::exchange(leader, now->number()) != now->number() ? 1 : 0;
    }
    return changes;
  }

  RunResult result;
  Cluster cluster;
  std::uint32_t leader = 0;
};

TEST(LeaderMoves, APreferredMemberThatFlapsLeadsAgainOnlyWhenItIsStable) {
  for (const consensus::Protocol* protocol : protocols::ordered()) {
    RankedMembers members(*protocol, {2, 1, 1}, 1);
    int changes = 0;
    for (int round = 0; round < 5; ++round) {
      members.cluster.network().block(1, 2);
      members.cluster.network().block(1, 3);
      changes += members.count_changes(3);
      members.cluster.network().heal_all();
      changes += members.count_changes(8);
    }
    EXPECT_LE(changes, 3);
    members.count_changes(15);
    EXPECT_EQ(members.leader, 1U);
  }
}

/// Five members of a protocol with flexible quorums: an election needs four of them, and a commit two.
class FlexibleQuorums : public testing::Test {
 protected:
  static constexpr Duration kTimeout = std::chrono::milliseconds(100);

  static bool has_flexible_quorums(const consensus::Protocol* one) { return one->cores.supports_quorum_sizes; }

  FlexibleQuorums() {
    cluster_.services.emplace_back([](Server&, node::Node& node) { return std::make_unique<Sums>(node); });
    for (const std::vector<NodeId> members = cluster_.initial_members(); cluster_.servers().size() < 5;) {
      cluster_.start(cluster_.add<DaemonWithDetours>(cluster_.next_identity(members, true)));
    }
    cluster_.run_for(20 * kTimeout);
  }
  void SetUp() override {
    ASSERT_NE(leader(), 0U) << result_.violation << cluster_.describe();
    transfer_to(1);
    ASSERT_EQ(leader(), 1U);
  }
  void transfer_to(std::uint32_t member) {
    cluster_.leader_of(kFirstSum)->host().replica(kFirstSum).transfer_leadership(NodeId(member));
    cluster_.run_for(20 * kTimeout);
  }
  /// Cuts all links but these, each of which has the smaller number first.
  void keep_links(const std::set<std::pair<std::uint32_t, std::uint32_t>>& links) {
    for (std::uint32_t from = 1; from <= 5; ++from) {
      for (std::uint32_t to = 1; to <= 5; ++to) {
        if (from != to && !links.contains(std::minmax(from, to))) {
          cluster_.network().block(from, to);
        }
      }
    }
    cluster_.run_for(50 * kTimeout);
  }
  std::uint32_t leader() {
    const Server* const server = cluster_.leader_of(kFirstSum);
    return server == nullptr ? 0 : server->number();
  }

  RunResult result_;
  Cluster cluster_{{.node_count = 5,
                    .factory = (*std::ranges::find_if(protocols::ordered(), has_flexible_quorums))->cores,
                    .core = {.heartbeat_interval = kTimeout / 5,
                             .election_timeout = kTimeout,
                             .quorum_sizes = {.phase_1 = 4, .phase_2 = 2}},
                    .service = {.steady_link_after = kTimeout, .election_timeout = kTimeout},
                    .log = {.segment_bytes = 1U << 16}},
                   Random(1),
                   result_};
};

TEST_F(FlexibleQuorums, ALeaderThatReachesTooFewVotersGivesWayToOneThatReachesAll) {
  keep_links({{1, 2}, {2, 3}, {3, 4}, {3, 5}, {4, 5}});
  EXPECT_TRUE(leader() == 2 || leader() == 3) << leader();
}

TEST_F(FlexibleQuorums, LeadershipIsNotTransferredToAMemberThatCannotBeElected) {
  keep_links({{1, 2}});
  transfer_to(2);
  EXPECT_EQ(leader(), 1U);
}

}  // namespace
}  // namespace quorate::sim
