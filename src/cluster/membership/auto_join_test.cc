#include "cluster/membership/auto_join.h"

#include <gtest/gtest.h>

#include "cluster/membership/members_for_test.h"
#include "group/cluster_for_test.h"

namespace quorate::cluster::auto_join_test {
namespace {

using group::JoinStatus;
using Changes = std::vector<service::MemberChange>;
using Kind = service::MemberChange::Kind;

/// A host that has had a link to node 4, and none to node 5.
group::Host& host_that_knows_four() {
  static const std::unique_ptr<group::Cluster> kCluster = [] {
    auto cluster = std::make_unique<group::Cluster>(group::Cluster::Options{.nodes = 4, .groups = 0});
    EXPECT_TRUE(cluster->start(1) && cluster->start(4));
    EXPECT_TRUE(cluster->run_until([&] { return cluster->process(1).host->has_known_incarnation(NodeId(4)); }));
    return cluster;
  }();
  return *kCluster->process(1).host;
}
constexpr NodeId kOnceLinked{4};
constexpr NodeId kNeverLinked{5};

/// The list also has the server "d", which runs without data.
struct Growing : ThreeMembers {
  Growing() {
    list.push_back({"d", url_of("d")});
    serve("d").join_status = JoinStatus::no_data;
  }

  /// Starts the AutoJoin at the first call.
  AutoJoin& started() {
    return auto_join ? *auto_join : auto_join.emplace(context, config, sync, host_that_knows_four(), network);
  }
  JoinStatus ask(const std::string& host = "d") { return started().consider(url_of(host)).join_status; }

  /// Adds a learner that has not started.
  Growing& add(NodeId member, const std::string& host = "d") {
    members.own.membership.learners.push_back(member);
    members.addresses.push_back({member, url_of(host)});
    members.down.insert(member);
    return *this;
  }
  /// Adds "d" as a member that has run and is now disconnected.
  Growing& add_lost(const std::string& host = "d") {
    members.names[kNeverLinked].name = "d";
    return add(kNeverLinked, host);
  }
  Growing& promote() {
    members.own.membership = {members.own.membership.all_nodes(), {}, {}};
    return *this;
  }
  Growing& begin_change() {
    members.own.is_changing_members = true;
    return *this;
  }
  Growing& clear_log() {
    members.own = {.membership = members.own.membership};
    return *this;
  }
  Growing& distrust_list() {
    config.list_decides_addresses = false;
    return *this;
  }
  Growing& keep_only(std::uint64_t member, const std::string& host) {
    members.addresses = {{NodeId(member), url_of(host)}};
    return *this;
  }
  Growing& store_address(std::uint64_t member, const std::string& host) {
    members.addresses[member - 1].urls = url_of(host);
    return *this;
  }

  int restarts = 0;
  AutoJoinConfig config{
      .own_urls = url_of("a"), .read_list = [this] { return list; }, .restart_bootstrap = [this] { ++restarts; }};
  std::optional<AutoJoin> auto_join;
};

Changes addition(Kind kind = Kind::add) { return {{.kind = kind, .urls = "http://d:1"}}; }
Changes replacement(NodeId lost = kNeverLinked) {
  return {{.kind = Kind::replace, .urls = "http://d:1", .replaced = lost}};
}
Changes update(std::uint64_t member, const std::string& host) {
  return {{.kind = Kind::update, .node = NodeId(member), .urls = Growing::url_of(host)}};
}

TEST(auto_join, responds_to_a_server_without_data) {
  using enum JoinStatus;
  const struct {
    const char* description;
    void (*arrange)(Growing& node);
    JoinStatus status;
    Changes changes{};
  } rows[] = {
      {"a new voter", [](Growing&) {}, awaited, addition()},
      {"a new observer", [](Growing& node) { node.list[3].votes = false; }, awaited, addition(Kind::add_learner)},
      {"not listed", [](Growing& node) { node.list.pop_back(); }, not_listed},
      {"no longer listed", [](Growing& node) { node.add_lost().begin_change().list.pop_back(); }, not_listed},
      {"not the leader", [](Growing& node) { node.step_down(); }, awaited},

      {"an empty cluster", [](Growing& node) { node.clear_log().add_follower(); }, no_data},
      {"it has a log", [](Growing& node) { node.clear_log().members.own.last = LogIndex(1); }, awaited},
      {"it has a leader", [](Growing& node) { node.clear_log().members.own.leader = NodeId(2); }, awaited},
      {"another group has a log", [](Growing& node) { node.clear_log().add_follower().last = LogIndex(1); }, awaited},
      {"this node is joining too", [](Growing& node) { node.members.own = {}; }, awaited},

      {"an unused id", [](Growing& node) { node.add(kNeverLinked); }, member},
      {"an id that has started", [](Growing& node) { node.add_lost(); }, awaited},
      {"an id that had a link", [](Growing& node) { node.add(kOnceLinked); }, awaited},
      {"an id that an operator added", [](Growing& node) { node.add(kOnceLinked).list.pop_back(); }, member},
      {"an uncommitted id", [](Growing& node) { node.add(kNeverLinked).begin_change(); }, awaited},
      {"a stored id during a change",
       [](Growing& node) { node.add(kNeverLinked).begin_change().members.stored[kNeverLinked]; }, member},
      {"a voter's id during a change", [](Growing& node) { node.add(kNeverLinked).promote().begin_change(); }, member},

      {"the only member has moved", [](Growing& node) { node.keep_only(1, "x"); }, awaited, update(1, "a")},
      {"the former address of a member", [](Growing& node) { node.store_address(3, "d"); }, awaited, update(3, "c")},
      {"the same, but the list may be stale", [](Growing& node) { node.store_address(3, "d").distrust_list(); },
       awaited},
  };
  for (const auto& row : rows) {
    Growing node;
    row.arrange(node);
    EXPECT_EQ(node.ask(), row.status) << row.description;
    EXPECT_EQ(node.members.changes, row.changes) << row.description;
    node.auto_join.reset();
    EXPECT_TRUE(node.members.pending.empty());
  }
}

TEST(auto_join, replaces_only_a_disconnected_member_whose_server_confirms_that_it_has_no_data) {
  const struct {
    const char* description;
    void (*arrange)(Growing& node);
    int election_timeouts;  ///< between the two join requests
    Changes changes{};
  } rows[] = {
      {"lost data", [](Growing& node) { node.add_lost(); }, 3, replacement()},
      {"it may still reconnect", [](Growing& node) { node.add_lost(); }, 2},
      {"it is connected", [](Growing& node) { node.add_lost().members.down.clear(); }, 3},
      {"it has data", [](Growing& node) { node.add_lost().serve("d").join_status = JoinStatus::awaited; }, 3},
      {"it does not respond", [](Growing& node) { node.add_lost().network.listeners.clear(); }, 3},
      {"not the leader", [](Growing& node) { node.add_lost().step_down(); }, 3},
      {"only a follower had a link", [](Growing& node) { node.add(kOnceLinked).step_down(); }, 3,
       replacement(kOnceLinked)},

      {"it refuses its id", [](Growing& node) { node.add(kNeverLinked); }, 15, replacement()},
      {"it may still take its id", [](Growing& node) { node.add(kNeverLinked); }, 14},
      {"it refuses a voter's id", [](Growing& node) { node.add(kNeverLinked).promote(); }, 15},
      {"it refuses a follower's offer", [](Growing& node) { node.add(kNeverLinked).step_down(); }, 15},

      {"its name at another address", [](Growing& node) { node.add_lost("x").distrust_list(); }, 3, replacement()},
      {"another member will never start", [](Growing& node) { node.add(kNeverLinked, "x"); }, 3, replacement()},
      {"that one has started",
       [](Growing& node) { node.add(kNeverLinked, "x").members.names[kNeverLinked].name = "x"; }, 3, addition()},
      {"that one is connected", [](Growing& node) { node.add(kNeverLinked, "x").members.down.clear(); }, 3, addition()},
      {"that one is listed", [](Growing& node) { node.add(kNeverLinked, "x").list.push_back({"x", "http://x:1"}); }, 3,
       addition()},
      {"the list may be stale", [](Growing& node) { node.add(kNeverLinked, "x").distrust_list(); }, 3, addition()},
  };
  for (const auto& row : rows) {
    Growing node;
    row.arrange(node);
    node.ask();
    node.run(row.election_timeouts);
    node.ask();
    node.ask();
    node.network.deliver();
    EXPECT_EQ(node.members.changes, row.changes) << row.description;
    EXPECT_LE(node.network.connects["d:1"], 1) << "one query at a time";
  }
}

TEST(auto_join, a_link_cancels_a_replacement_and_restarts_the_wait) {
  Growing node;
  node.add_lost().ask();
  node.run(3);
  node.ask();
  node.members.down.clear();
  node.network.deliver();
  EXPECT_TRUE(node.members.changes.empty());
  node.ask();
  node.members.down = {kNeverLinked};
  node.ask();
  node.network.deliver();
  EXPECT_TRUE(node.members.changes.empty());
}

TEST(auto_join, a_replacement_gives_way_to_a_change_that_began_during_its_query) {
  Growing node;
  node.members.down = {NodeId(3)};
  node.serve("c").join_status = JoinStatus::no_data;
  node.ask("c");
  node.run(3);
  node.ask("c");
  node.ask("d");
  node.network.deliver();
  EXPECT_EQ(node.members.changes, addition());
}

TEST(auto_join, a_refused_change_is_retried_and_reported_once) {
  using enum service::Outcome;
  Growing node;
  for (const service::Outcome outcome : {unhealthy_cluster, unhealthy_cluster, ok}) {
    node.ask();
    node.members.respond(outcome);
  }
  EXPECT_EQ(node.notices, (std::vector{node::Severity::warning, node::Severity::info}));
}

TEST(auto_join, tells_a_server_its_urls_and_the_recovery_id_of_a_members_file) {
  for (const bool is_authoritative : {false, true}) {
    Growing node;
    node.config.is_authoritative = is_authoritative;
    EXPECT_EQ(node.started().consider("d").listed_urls, "http://d:1");
    EXPECT_EQ(node.started().consider("http://d:1").listed_urls.empty(), !is_authoritative);
  }
}

TEST(auto_join, corrects_addresses_after_the_start) {
  const struct {
    const char* description;
    void (*arrange)(Growing& node);
    Changes changes{};
  } rows[] = {
      {"another member has moved", [](Growing& node) { node.store_address(2, "x"); }, update(2, "b")},
      {"the list may be stale", [](Growing& node) { node.store_address(2, "x").distrust_list(); }},
      {"no leader", [](Growing& node) { node.store_address(2, "x").members.own.leader = {}; }},
      {"a swap", [](Growing& node) { node.store_address(2, "c").store_address(3, "b"); }, update(2, "b.invalid")},
      {"its second step", [](Growing& node) { node.store_address(2, "b.invalid").store_address(3, "b"); },
       update(3, "c")},
      {"the others correct this member", [](Growing& node) { node.store_address(1, "x"); }},
      {"the only member has moved", [](Growing& node) { node.keep_only(1, "x"); }, update(1, "a")},
      {"it has not moved", [](Growing& node) { node.keep_only(1, "a"); }},
      {"it lists a wildcard", [](Growing& node) { node.keep_only(1, "x").config.own_urls = "http://0.0.0.0:1"; }},
      {"the only member is another one", [](Growing& node) { node.keep_only(2, "b"); }},
  };
  for (const auto& row : rows) {
    Growing node;
    row.arrange(node);
    node.started();
    node.run(12);
    EXPECT_EQ(node.members.changes, row.changes) << row.description;
  }
}

TEST(auto_join, the_only_member_keeps_trying_to_correct_its_address) {
  Growing node;
  node.keep_only(1, "x").started();
  for (std::size_t attempts = 1; attempts <= 3; ++attempts) {
    node.run(5);
    ASSERT_EQ(node.members.changes.size(), attempts);
    node.members.respond(service::Outcome::timed_out);
  }
}

TEST(auto_join, warns_once_of_a_lasting_difference_from_the_list) {
  const struct {
    const char* description;
    void (*arrange)(Growing& node);
    std::size_t warnings;
  } rows[] = {
      {"a server has not joined", [](Growing&) {}, 1},
      {"a member is not listed", [](Growing& node) { node.list.resize(2); }, 1},
      {"no difference", [](Growing& node) { node.list.resize(3); }, 0},
      {"a members file needs no operator", [](Growing& node) { node.config.is_authoritative = true; }, 0},
  };
  for (const auto& row : rows) {
    Growing node;
    row.arrange(node);
    node.started();
    node.run(4);
    EXPECT_TRUE(node.notices.empty()) << row.description;
    node.run(20);
    EXPECT_EQ(node.notices.size(), row.warnings) << row.description;
  }
}

TEST(auto_join, only_another_member_without_a_name_may_have_the_certificate_of_an_unmatched_entry) {
  Growing node;
  node.store_address(1, "x").add(NodeId(4), "y").add(NodeId(5), "z");
  node.members.names.erase(NodeId(1));
  node.members.names[NodeId(4)].name = "y";
  std::string names;
  for (const peer::MemberNames& one : node.started().listed_names()) {
    names += one.node.is_none() ? "" : std::to_string(one.node.value()) + one.name + " ";
  }
  EXPECT_EQ(names, "2b 3c 5d ");
}

TEST(auto_join, a_refused_server_restarts_its_bootstrap_only_if_it_stays_empty) {
  const struct {
    const char* description;
    consensus::CoreStatus at_refusal;
    consensus::CoreStatus later;
    int restarts;
  } rows[] = {
      {"empty", {}, {}, 1},
      {"it gets entries", {}, {.last = LogIndex(1)}, 0},
      {"it learns of a leader", {}, {.leader = NodeId(2)}, 0},
      {"it had entries", {.last = LogIndex(1)}, {}, 0},
  };
  for (const auto& row : rows) {
    Growing node;
    node.members.own = row.at_refusal;
    node.started().on_peer_rejected();
    node.run(2);
    node.started().on_peer_rejected();
    node.members.own = row.later;
    node.run(1);
    EXPECT_EQ(node.restarts, row.restarts) << row.description;
  }
}

}  // namespace
}  // namespace quorate::cluster::auto_join_test
