// Tests the stop check on three real nodes, whose cores report what the test says.

#include "node/can_stop/can_stop_check.h"

#include <algorithm>
#include <deque>

#include <gtest/gtest.h>

#include "cluster/membership/members_for_test.h"
#include "group/cluster_for_test.h"
#include "node/node.h"

namespace quorate::node::can_stop_check_test {
namespace {

using namespace std::chrono_literals;
using consensus::Role;
using Script = group::FakeCore::Script;

constexpr Duration kTimeout = 20ms;  // the election timeout
constexpr GroupId kData{2};          // the group whose state the tests vary
constexpr GroupId kSpare{3};

struct ThreeGroups final : Service {
  explicit ThreeGroups(Node& owner) : node(owner) {}

  std::string name() const override { return "test"; }
  std::string name_of(GroupId id) const override { return id == kData ? "data" : "another group"; }
  bool owns_membership() const override { return true; }
  Status open() override {
    for (const GroupId id : {kFirstGroup, kData, kSpare}) {
      QUORATE_TRY(
          node.start_group(*this, {.id = id}, state_machines.emplace_back(id, node.environment().records), events));
    }
    return {};
  }
  std::optional<std::string> needs(NodeId) const override { return need; }
  StateMachineProbes probe_state_machines() override { return probes; }
  health::ServiceReport health() const override { return {}; }
  bool has_pending_requests() const override { return false; }
  void shut_down() override {}

  Node& node;
  std::deque<group::JournalStateMachine> state_machines;
  group::CountingService events;
  std::optional<std::string> need;
  StateMachineProbes probes;
};

struct Process final : fakes::TestProcess, NodeEvents {
  using TestProcess::TestProcess;
  void on_notice(const Notice&) override {}
  void on_failed(const Error& reason) override { ADD_FAILURE() << reason.text; }
  void on_removed(std::string_view) override {}

  env::MemoryRecords memory;
  env::MemoryRecordStore records{memory, loop, loop, entropy};
  std::map<GroupId, Script> cores;
  ThreeGroups* service = nullptr;
  std::optional<Node> node;
};

/// The members n1, n2 and n3 vote in kData, have its whole log, and n1 leads it. Only n1 votes in the other groups.
struct Cluster : fakes::TestCluster<fakes::TestNode<Process>> {
  Cluster() : TestCluster(3) {
    for (const std::uint64_t number : {3U, 2U, 1U}) {
      start(number);
    }
    EXPECT_TRUE(run_until([this] { return is_connected(1) && is_connected(2) && is_connected(3); }));
    reset_data();
  }

  void start(std::uint64_t number) {
    nodes[number - 1].process = std::make_unique<Process>(network, number, nodes[number - 1].disk, number);
    Process& one = process(number);
    NodeOptions options;
    options.identity = {.cluster = ClusterId(9), .self = NodeId(number)};
    for (const std::string name : {"n1", "n2", "n3"}) {
      const NodeId id(options.identity.members.size() + 1);
      options.identity.members.push_back({id, name, {"http://" + name + ":1"}});
      if (id != options.identity.self) {
        options.host.mesh.peers.push_back({id, name + ":1"});
      }
    }
    options.host.mesh.instance = {.incarnation = Incarnation(1), .start = 77};
    options.host.mesh.listen_addresses = {one.network.address()};
    options.host.log = {.segment_bytes = 64U << 10};
    options.core.election_timeout = kTimeout;
    options.cores.protocol = "fake";
    options.cores.make = [&one](const consensus::CoreConfig& config, consensus::PersistedState) {
      one.cores[config.group].status.membership.voters = cluster::node_ids({1});
      return std::make_unique<group::FakeCore>(one.cores[config.group]);
    };
    one.node.emplace(
        options, group::Environment{one.loop, one.loop, one.entropy, one.files, one.network, one.records, traces}, one);
    auto groups = std::make_unique<ThreeGroups>(*one.node);
    one.service = groups.get();
    std::vector<std::unique_ptr<Service>> services;
    services.push_back(std::move(groups));
    EXPECT_TRUE(one.node->open(std::move(services)) && one.node->start());
  }
  void reset_data() {
    for (const std::uint64_t number : {1U, 2U, 3U}) {
      data(number).status = {.last = LogIndex(10),
                             .membership = {cluster::node_ids({1, 2, 3}), {}, cluster::node_ids({4})}};
    }
    data().status.role = Role::leader;
    data().progress = {{.node = NodeId(2), .match = LogIndex(10)}, {.node = NodeId(3), .match = LogIndex(10)}};
  }
  bool is_connected(std::uint64_t number) {
    return std::ranges::all_of(node(number).host().links(), &peer::LinkStatus::up);
  }
  Node& node(std::uint64_t number) { return *process(number).node; }
  Script& data(std::uint64_t number = 1) { return process(number).cores.at(kData); }

  CanStopCheck::Done record() {
    return [this](const std::string& blocker) { results.push_back(blocker); };
  }
  std::string next_result(Duration limit = 4 * kTimeout) {
    if (!run_until([this] { return !results.empty(); }, limit)) {
      return "no result";
    }
    std::string result = results.front();
    results.pop_front();
    return result;
  }
  /// Asks node `at` whether n3 may stop.
  std::string check(std::uint64_t at = 1, Duration limit = 4 * kTimeout) {
    node(at).check_stop(NodeId(3), record());
    return next_result(limit);
  }

  std::deque<std::string> results;
};

/// Another check on n1, for which the test plays the other members.
struct ScriptedCheck {
  explicit ScriptedCheck(Cluster& cluster)
      : calls({.self = NodeId(1),
               .incarnation = Incarnation(1),
               .clock = cluster.process(1).loop,
               .loop = cluster.process(1).loop,
               .cluster_version = [] { return kNewestVersion; },
               .send =
                   [this](NodeId to, const Buffer& message) {
                     last_sent[to.value()] = service::decode_call_message(message).value();
                     return is_linked;
                   }}),
        check(cluster.node(1), calls) {}

  void respond(std::uint64_t from, const StopCheckCall::Response& response = {}) {
    const Buffer body = service::encode_response_body<StopCheckCall>(response);
    calls.on_message(NodeId(from), service::encode_call_response(last_sent.at(from), body));
  }

  std::map<std::uint64_t, service::CallMessage> last_sent;
  bool is_linked = true;
  service::MemberCalls calls;
  CanStopCheck check;
};

const std::string kNoQuorum = "data would have no quorum without n3";
const std::string kLacksData = kNoQuorum + ": n2 lacks data";
const std::string kUnreachable = kNoQuorum + ": n2 is unreachable";

TEST(can_stop_check, the_other_voters_must_be_a_quorum_with_the_whole_log) {
  const struct {
    const char* description;
    void (*arrange)(Script& leader);
    std::string blocker;
  } rows[] = {
      {"healthy", [](Script&) {}, ""},
      {"the target lags", [](Script& leader) { leader.progress[1].match = LogIndex(9); }, ""},
      {"another voter lags", [](Script& leader) { leader.progress[0].match = LogIndex(9); }, kLacksData},
      {"another voter is in repair", [](Script& leader) { leader.progress[0].is_in_repair = true; }, kLacksData},
      {"unknown progress", [](Script& leader) { leader.progress.clear(); }, kLacksData},
      {"one of two voters", [](Script& leader) { leader.status.membership.voters = cluster::node_ids({1, 3}); },
       kNoQuorum},
      {"one of two outgoing voters",
       [](Script& leader) { leader.status.membership = {cluster::node_ids({1, 2}), cluster::node_ids({1, 3}), {}}; },
       kNoQuorum},
      {"the target has no vote", [](Script& leader) { leader.status.membership.voters = cluster::node_ids({1, 5}); },
       ""},
      {"an uncommitted change", [](Script& leader) { leader.status.is_changing_members = true; },
       "data is changing its members; try again"},
      {"no leader", [](Script& leader) { leader.status.role = Role::follower; }, "data has no reachable leader"},
  };
  Cluster cluster;
  for (const auto& row : rows) {
    cluster.reset_data();
    row.arrange(cluster.data());
    EXPECT_EQ(cluster.check(1), row.blocker) << row.description;
    EXPECT_EQ(cluster.check(2), row.blocker) << row.description;
  }
}

TEST(can_stop_check, a_group_with_unknown_voters_needs_a_leader) {
  Cluster cluster;
  cluster.process(2).cores.at(kSpare).status.membership = {};
  EXPECT_EQ(cluster.check(), "another group has no reachable leader");
}

TEST(can_stop_check, a_service_may_need_the_member) {
  Cluster cluster;
  cluster.process(1).service->need = "it has the only copy";
  EXPECT_EQ(cluster.check(), "it has the only copy");
}

TEST(can_stop_check, a_stopping_member_does_not_count) {
  Cluster cluster;
  cluster.node(3).begin_graceful_stop();
  EXPECT_EQ(cluster.check(), "");
  EXPECT_EQ(cluster.check(3), "this member is stopping; try another member");
  cluster.node(2).begin_graceful_stop();
  EXPECT_EQ(cluster.check(), kUnreachable);
}

TEST(can_stop_check, a_voter_counts_only_in_groups_whose_state_machine_responds) {
  Cluster cluster;
  bool responds = false;
  const auto probe = [&responds] { return responds; };
  cluster.process(2).service->probes[kSpare] = probe;
  EXPECT_EQ(cluster.check(), "");
  cluster.process(2).service->probes[kData] = probe;
  EXPECT_EQ(cluster.check(3), kNoQuorum + ": n2 has a state machine that has stopped or lags");
  EXPECT_EQ(cluster.check(1, kTimeout / 4), "no result");
  responds = true;
  EXPECT_EQ(cluster.next_result(), "");

  responds = false;
  cluster.process(3).service->probes[kData] = probe;
  EXPECT_EQ(cluster.check(), "") << "the target has the same defect";
}

TEST(can_stop_check, a_voter_that_has_the_log_must_also_have_caught_up) {
  struct Served final : service::ServedGroup {
    const service::ServingState& serving() const override { return state; }
    std::optional<LogIndex> poll_visible_index() override { return visible; }
    void on_tick(const service::ServingFacts&) override {}
    service::ServingState state{Instant(), kTimeout, kTimeout};
    std::optional<LogIndex> visible;
  } served;
  Cluster cluster;
  cluster.node(2).options().service.served_groups->by_id[kData] = &served;
  EXPECT_EQ(cluster.check(), "") << "it has no state machine";
  served.visible = LogIndex(1);
  EXPECT_EQ(cluster.check(), kNoQuorum + ": n2 has a state machine that has stopped or lags");
  served.state.on_caught_up(LogIndex(10), Instant());
  EXPECT_EQ(cluster.check(), "");
}

TEST(can_stop_check, a_silent_member_does_not_count) {
  Cluster cluster;
  cluster.stand_still(2);
  EXPECT_EQ(cluster.check(), kUnreachable);
}

TEST(can_stop_check, does_not_wait_for_a_disconnected_member) {
  Cluster cluster;
  cluster.nodes[1].process.reset();
  ASSERT_TRUE(cluster.run_until([&] { return !cluster.is_connected(1); }));
  EXPECT_EQ(cluster.check(1, kTimeout / 2), kUnreachable);
}

TEST(can_stop_check, waits_briefly_for_a_change_or_a_lagging_voter_while_it_leads) {
  const std::string deposed = " is changing its leader; try again";
  Cluster cluster;
  cluster.data().status.is_changing_members = true;
  EXPECT_EQ(cluster.check(1, kTimeout / 2), "no result");
  cluster.reset_data();
  EXPECT_EQ(cluster.next_result(), "");

  const auto begin_with_lag = [&cluster] {
    cluster.reset_data();
    cluster.data().progress[0].match = LogIndex(9);
    EXPECT_EQ(cluster.check(1, kTimeout / 2), "no result");
    cluster.reset_data();
  };
  begin_with_lag();
  cluster.data().status.last = LogIndex(11);
  EXPECT_EQ(cluster.next_result(), "") << "entries after the request do not matter";
  begin_with_lag();
  cluster.data().status.role = Role::follower;
  EXPECT_TRUE(cluster.next_result().ends_with(deposed));
  begin_with_lag();
  ASSERT_TRUE(cluster.node(1).remove_group(kData, {}));
  EXPECT_TRUE(cluster.next_result().ends_with(deposed));
}

TEST(can_stop_check, skips_a_group_that_is_removed_after_the_request) {
  Cluster cluster;
  ScriptedCheck n1(cluster);
  const Buffer body = service::encode_request_body<StopCheckCall>({.member = NodeId(3), .alive = {NodeId(1)}});
  n1.calls.on_message(NodeId(2), service::encode_call_request({.call = StopCheckCall::kId, .body = body}));
  ASSERT_TRUE(cluster.node(1).remove_group(kData, {}));
  cluster.run(2ms);
  EXPECT_TRUE(n1.last_sent.at(2).is_response);
}

TEST(can_stop_check, only_requests_about_the_same_member_share_a_result) {
  Cluster cluster;
  cluster.data().status.membership.voters = cluster::node_ids({1, 3});
  for (int i = 0; i < 1000; ++i) {
    cluster.node(1).check_stop(NodeId(2), cluster.record());
  }
  cluster.node(1).check_stop(NodeId(3), cluster.record());
  cluster.run(kTimeout);
  ASSERT_EQ(cluster.results.size(), 1001U);
  EXPECT_EQ(std::ranges::count(cluster.results, ""), 1000);
  EXPECT_EQ(cluster.results.back(), kNoQuorum);
}

TEST(can_stop_check, every_member_that_was_alive_must_respond_to_this_round) {
  const std::string missing = "n2 has not responded";
  const struct {
    const char* description;
    std::optional<StopCheckCall::Response> response;
    bool is_linked;
    std::string blocker;
  } rows[] = {
      {"its response", StopCheckCall::Response(), true, ""},
      {"its objection", StopCheckCall::Response{.blocker = "no"}, true, "no"},
      {"no response", std::nullopt, true, missing},
      {"the links have ended", std::nullopt, false, missing},
  };
  Cluster cluster;
  for (const auto& row : rows) {
    ScriptedCheck n1(cluster);
    n1.check.start_check(NodeId(3), cluster.record());
    cluster.run(1ms);
    n1.respond(2);
    n1.respond(3);
    n1.is_linked = row.is_linked;
    cluster.run(1ms);
    if (row.response) {
      n1.respond(2, *row.response);
    }
    n1.respond(3);
    EXPECT_EQ(cluster.next_result(), row.blocker) << row.description;
  }
}

}  // namespace
}  // namespace quorate::node::can_stop_check_test
