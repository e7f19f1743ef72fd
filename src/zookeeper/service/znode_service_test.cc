#include "zookeeper/service/znode_service.h"

#include <gtest/gtest.h>

#include "zookeeper/service/cluster_for_test.h"
#include "zookeeper/tree/command.h"
#include "zookeeper/tree/long_response.h"

namespace quorate::zookeeper {
namespace {

using std::chrono::milliseconds;
using std::chrono::seconds;
using test::Cluster;
using test::TestClient;
using tree::CreateMode;
using tree::Operation;
using Strings = std::vector<std::string>;

bool exists(Cluster& cluster, std::uint64_t node, ByteView path) {
  const Buffer query = encode(tree::ToolCommand{std::to_underlying(Operation::exists), tree::test::read_body(path)});
  struct Submitted {
    void on_response(std::uint64_t, const service::Response& response) {
      found = response.body.view().substr(0, 4) == std::string(4, 0);
    }
    bool found = false;
  } requested;
  cluster[node].service->read(query, Instant::max(),
                              service::ResponseCallback::to<&Submitted::on_response>(&requested));
  cluster.settle();
  return requested.found;
}

/// Keeps the session alive with one ping per second.
void live(Cluster& cluster, TestClient& client, seconds time) {
  for (seconds passed(0); passed < time && client.connection != nullptr; ++passed) {
    client.ping();
    cluster.pass(seconds(1));
  }
}

TEST(znode_service, opens_a_session_and_serves_it_on_any_node) {
  Cluster cluster;
  TestClient first(cluster, 1);
  TestClient second(cluster, 2);
  EXPECT_EQ(first.session.timeout_ms, 6000);
  EXPECT_EQ(first.session.password.size(), 16U);
  EXPECT_NE(first.session.password, second.session.password);
  second.create({.path = "/a", .data = "1"});
  EXPECT_EQ(second.hear(), Strings{"ok 1"});
  first.read(Operation::get_data, "/a");
  EXPECT_EQ(first.hear(), Strings{"ok 1"});
  EXPECT_EQ(first.data(0), "1");
}

TEST(znode_service, responds_to_a_refused_request_in_its_order) {
  Cluster cluster;
  TestClient client(cluster, 2);
  client.create({.path = "/a"});
  client.connection->refuse(++client.last_xid, tree::ErrorCode::throttled);
  client.set("/a", "1");
  EXPECT_EQ(client.hear(), (Strings{"ok 1", "-127 2", "ok 3"}));
}

TEST(znode_service, slows_a_client_and_keeps_it_while_applying_is_far_behind) {
  ZnodeConfig config;
  config.max_unapplied_entries = 4;
  Cluster cluster(config);
  TestClient other(cluster, 1);
  TestClient client(cluster, 2);
  cluster[2].is_cut_off = true;
  for (int i = 0; i < 10; ++i) {
    other.set("/", "x");
    cluster.settle();
  }
  cluster[2].is_cut_off = false;
  ASSERT_FALSE(client.connection->is_full());
  client.create({.path = "/a"});
  EXPECT_TRUE(client.connection->is_full()) << "one request at a time";
  EXPECT_EQ(client.hear(), Strings{"ok 1"});
  EXPECT_EQ(client.closed, std::nullopt);
}

TEST(znode_service, reports_to_everybody_only_what_everybody_may_read) {
  Cluster cluster;
  TestClient client(cluster, 1);
  const tree::Acl own = {{.permissions = 31, .grantee = {"ip", "127.0.0.1"}}};  // the test clients' address
  client.create({.path = "/a", .data = "1"});
  for (const char* path : {"/a/z", "/a/x", "/a/y"}) {
    client.create({.path = path});
  }
  client.create({.path = "/own", .data = "2", .acl = own});
  cluster.settle();
  const auto report = [&cluster](ByteView path, ByteView after) {
    return *cluster[1].service->report_node(path, after, 2);
  };
  EXPECT_EQ(report("/a", "").data, "1");
  EXPECT_EQ(report("/a", "").stat.child_count, 3);
  EXPECT_EQ(report("/a", "").children, (Strings{"x", "y"}));
  EXPECT_EQ(report("/a", "y").children, Strings{"z"});
  EXPECT_EQ(report("/own", "").error, tree::ErrorCode::no_auth);
  EXPECT_EQ(report("/own", "").data, "");
  EXPECT_EQ(report("/b", "").error, tree::ErrorCode::no_node);
}

TEST(znode_service, reads_wait_while_their_client_does_not_take_responses) {
  Cluster cluster;
  TestClient client(cluster, 2);
  client.create({.path = "/a", .data = "1"});
  EXPECT_EQ(client.hear(), Strings{"ok 1"});
  client.reads = false;
  client.read(Operation::get_data, "/a");
  client.set("/a", "2");
  EXPECT_EQ(client.hear(), Strings{});
  client.reads = true;
  client.connection->resume();
  EXPECT_EQ(client.hear(), (Strings{"ok 2", "ok 3"}));
  EXPECT_EQ(client.data(1), "1") << "the write waits too, or the read would see it";
}

TEST(znode_service, a_long_list_shows_no_write_of_its_client_that_comes_after_it) {
  Cluster cluster;
  TestClient client(cluster, 2);
  const std::string name(400'000, 'n');
  for (const char* const first : {"/a", "/b", "/c"}) {
    client.create({.path = first + name});
  }
  client.read(Operation::get_children, "/");
  client.erase("/a" + name);
  client.create({.path = "/later"});
  ASSERT_EQ(client.hear().size(), 6U);
  ASSERT_NE(client.responses[3].long_body, nullptr);
  EXPECT_TRUE(tree::test::read_names(client.responses[3].long_body->read_all()) ==
              (Strings{"a" + name, "b" + name, "c" + name, "zookeeper"}));
}

TEST(znode_service, lists_each_watch_and_ephemeral_node_once_while_more_come) {
  Cluster cluster;
  TestClient client(cluster, 2);
  Strings made;
  const auto make = [&](int count) {
    for (int i = 0; i < count; ++i) {
      made.push_back("/" + std::to_string(made.size()) + std::string(20'000, 'n'));
      client.create({.path = made.back(), .mode = CreateMode::ephemeral});
      client.read(Operation::exists, made.back(), true);
      client.hear();
    }
  };
  make(20);
  for (const auto list : {&ZnodeService::list_watches, &ZnodeService::list_ephemerals}) {
    ZnodeListCursor cursor;
    Strings listed;
    for (int slices = 0;; ++slices) {
      const ZnodeListSlice slice = (*cluster[2].service.*list)(cursor);
      EXPECT_LT(slice.entries.size(), 20U);
      listed.resize(slice.is_first ? 0 : listed.size());
      for (const ZnodePathReport& entry : slice.entries) {
        EXPECT_EQ(entry.session, client.session.id);
        listed.push_back(entry.path);
      }
      if (slice.is_last) {
        break;
      }
      make(slices == 0 ? 40 : 0);  // the watch table grows
    }
    EXPECT_TRUE(std::ranges::is_permutation(listed, made));
  }
}

TEST(znode_service, many_reads_leave_other_clients_their_turn) {
  constexpr std::int32_t kReads = 300;
  Cluster cluster;
  TestClient client(cluster, 2);
  client.create({.path = "/a", .data = std::string(500'000, 'x')});
  for (std::int32_t i = 0; i < kReads; ++i) {
    client.read(Operation::get_data, "/a");
  }
  EXPECT_EQ(client.hear().size(), 1U + kReads);
}

TEST(znode_service, responds_to_pipelined_requests_in_order_and_reads_between_writes) {
  Cluster cluster;
  TestClient client(cluster, 2);
  TestClient other(cluster, 1);
  client.create({.path = "/a", .data = "1"});
  client.read(Operation::get_data, "/a");
  client.set("/a", "2");
  client.read(Operation::get_data, "/a");
  client.submit(Operation::sync, tree::test::read_body("/a"));
  client.read(Operation::get_data, "/a");
  client.set("/a", "3");
  client.ping();
  client.read(Operation::get_data, "/a");
  other.read(Operation::exists, "/none");
  EXPECT_EQ(other.heard, Strings{"-101 1"}) << "a read that waits for nothing is answered at once";
  EXPECT_EQ(client.hear(), (Strings{"ok 1", "ok 2", "ok 3", "ok 4", "ok 5", "ok 6", "ok 7", "ok -2", "ok 8"}));
  EXPECT_EQ(client.data(1) + client.data(3) + client.data(5) + client.data(8), "1223");
}

TEST(znode_service, linearizable_reads_see_each_earlier_write) {
  for (const bool is_linearizable : {false, true}) {
    ZnodeConfig config;
    config.linearizable_reads = is_linearizable;
    Cluster cluster(config);
    TestClient reader(cluster, 3);
    TestClient writer(cluster, 1);
    writer.create({.path = "/a", .data = "1"});
    writer.hear();
    cluster[3].is_cut_off = true;
    writer.set("/a", "2");
    EXPECT_EQ(writer.hear(), Strings{"ok 2"});
    reader.read(Operation::get_data, "/a");
    reader.set("/a", "3");
    EXPECT_EQ(reader.hear(), is_linearizable ? Strings() : Strings{"ok 1"}) << "the node cannot know the second write";
    cluster[3].is_cut_off = false;
    cluster.elect(1);
    cluster.pass(seconds(1));
    reader.hear();
    EXPECT_EQ(reader.data(0), is_linearizable ? "2" : "1") << "and never the write behind the read";
  }
}

TEST(znode_service, lets_clients_read_without_a_leader) {
  ZnodeConfig config;
  config.read_only_after = seconds(2);
  Cluster cluster(config);
  TestClient writer(cluster, 1);
  writer.create({.path = "/a", .data = "1"});
  writer.hear();
  cluster.lose_leader();
  TestClient early(cluster, 3, {.timeout_ms = 6000, .may_be_read_only = true});
  EXPECT_EQ(early.session.id, 0) << "a leader may come soon";
  cluster.pass(seconds(3));
  TestClient other(cluster, 3, {.timeout_ms = 6000});
  EXPECT_EQ(other.session.id, 0) << "it wants to write";
  TestClient reader(cluster, 3, {.timeout_ms = 6000, .may_be_read_only = true});
  EXPECT_TRUE(reader.session.is_read_only);
  TestClient known(cluster, 3,
                   {.session = writer.session.id, .password = writer.session.password, .may_be_read_only = true});
  EXPECT_EQ(known.session.id, writer.session.id);
  TestClient stranger(cluster, 3, {.session = writer.session.id, .password = "guess", .may_be_read_only = true});
  EXPECT_EQ(stranger.session.id, 0);
  reader.read(Operation::get_data, "/a", true);
  reader.set("/a", "2");
  reader.ping();
  EXPECT_EQ(reader.hear(), (Strings{"ok 1", "-119 2", "ok -2"}));
  EXPECT_EQ(reader.data(0), "1");
  tree::JuteWriter watches;
  watches.int64(0);  // nothing seen yet
  watches.count(1);
  watches.string("/a");
  watches.count(0);
  watches.count(0);
  reader.submit(Operation::set_watches, watches.view());
  EXPECT_EQ(reader.hear(), (Strings{"changed /a", "ok 3"})) << "it will not ask again";
  cluster.elect(2);
  EXPECT_EQ(reader.closed, DisconnectReason::unavailable) << "it connects again, and may write then";
}

TEST(znode_service, keeps_the_order_of_writes_while_leaders_change) {
  Cluster cluster;
  TestClient client(cluster, 3);
  client.create({.path = "/a", .data = "0"});
  client.hear();
  for (int i = 1; i <= 30; ++i) {
    // Some writes reach a leader that drops them, and later ones a leader that does not.
    cluster.drops_proposals = i % 3 == 0;
    client.submit(Operation::set_data, tree::test::set_data_body("/a", std::to_string(i), i - 1));
    cluster.pass(Cluster::kHop);
    if (i % 10 == 0) {
      cluster.elect(static_cast<std::uint64_t>(1 + i / 10 % 2));
    }
  }
  cluster.drops_proposals = false;
  cluster.pass(seconds(1));
  Strings expected;
  for (int i = 2; i <= 31; ++i) {
    expected.push_back("ok " + std::to_string(i));
  }
  EXPECT_EQ(client.hear(), expected) << "each version is the one that the write before it made";
}

TEST(znode_service, tells_watchers_before_anybody_sees_the_change) {
  Cluster cluster;
  TestClient watcher(cluster, 2);
  TestClient writer(cluster, 1);
  watcher.read(Operation::exists, "/a", true);
  watcher.read(Operation::get_children, "/", true);
  EXPECT_EQ(watcher.hear(), (Strings{"-101 1", "ok 2"}));
  writer.create({.path = "/a"});
  EXPECT_EQ(watcher.hear(), (Strings{"created /a", "children /"}));
  writer.set("/a", "x");
  EXPECT_EQ(watcher.hear(), Strings()) << "a standard watch reports one change";
  watcher.read(Operation::get_data, "/a", true);
  watcher.read(Operation::get_children, "/a", true);
  watcher.erase("/a");
  EXPECT_EQ(watcher.hear(), (Strings{"ok 3", "ok 4", "deleted /a", "ok 5"})) << "its own change, before the answer";
}

TEST(znode_service, keeps_persistent_watches) {
  Cluster cluster;
  TestClient watcher(cluster, 2);
  const auto add = [&](ByteView path, std::int32_t mode) {
    tree::JuteWriter body;
    body.string(path);
    body.int32(mode);
    watcher.submit(Operation::add_watch, body.view());
  };
  add("/a", 0);
  add("/", 1);
  EXPECT_EQ(watcher.hear(), (Strings{"ok 1", "ok 2"}));
  TestClient writer(cluster, 1);
  writer.create({.path = "/a"});
  writer.create({.path = "/a/b"});
  writer.set("/a", "x");
  writer.erase("/a/b");
  EXPECT_EQ(watcher.hear(),
            (Strings{"created /a", "created /a/b", "children /a", "changed /a", "deleted /a/b", "children /a"}));
  const auto remove = [&](std::int32_t type) {
    tree::JuteWriter body;
    body.string("/");
    body.int32(type);
    watcher.submit(Operation::remove_watches, body.view());
  };
  remove(4);
  remove(5);
  remove(3);
  EXPECT_EQ(watcher.hear(), (Strings{"-121 3", "ok 4", "-121 5"}));
  writer.set("/a", "y");
  EXPECT_EQ(watcher.hear(), Strings{"changed /a"});
}

TEST(znode_service, does_not_tell_of_nodes_that_the_watcher_may_not_read) {
  Cluster cluster;
  TestClient watcher(cluster, 2);
  TestClient writer(cluster, 1);
  watcher.read(Operation::exists, "/secret", true);
  watcher.read(Operation::get_children, "/", true);
  watcher.hear();
  writer.create({.path = "/secret", .acl = {{31, {"ip", "10.0.0.1"}}}});
  EXPECT_EQ(watcher.hear(), Strings{"children /"});
}

/// CVE-2026-59739.
TEST(znode_service, restored_watches_need_read_permission) {
  Cluster cluster;
  TestClient writer(cluster, 1);
  writer.create({.path = "/secret", .acl = {{31, {"ip", "10.0.0.1"}}}});
  writer.hear();
  tree::JuteWriter body;
  body.int64(0);
  for (int list = 0; list < 3; ++list) {
    body.count(1);
    body.string("/secret");
  }
  TestClient client(cluster, 2);
  client.submit(Operation::set_watches, body.view());
  EXPECT_EQ(client.hear(), Strings{"ok 1"});
  client.connection->set_identities({{"ip", "10.0.0.1"}});
  client.submit(Operation::set_watches, body.view());
  EXPECT_EQ(client.hear(), (Strings{"changed /secret", "created /secret", "children /secret", "ok 2"}));
}

/// CVE-2026-79993: this operation checks no ACL.
TEST(znode_service, a_client_cannot_send_delete_container) {
  Cluster cluster;
  TestClient client(cluster, 1);
  client.create({.path = "/c", .mode = CreateMode::container});
  client.submit(Operation::multi, tree::test::multi_body({{Operation::delete_container, tree::test::read_body("/c")}}));
  client.read(Operation::delete_container, "/c");
  EXPECT_EQ(client.hear(), (Strings{"ok 1", "-5 2", "-6 3"}));
  TestClient reader(cluster, 1);
  reader.read(Operation::exists, "/c");
  EXPECT_EQ(reader.hear(), Strings{"ok 1"});
}

TEST(znode_service, reports_what_a_client_missed_when_it_sets_its_watches_again) {
  Cluster cluster;
  TestClient writer(cluster, 1);
  for (const char* path : {"/same", "/changed", "/gone", "/parent"}) {
    writer.create({.path = path});
  }
  writer.hear();
  const std::int64_t seen = writer.responses.back().zxid;
  writer.set("/changed", "x");
  writer.erase("/gone");
  writer.create({.path = "/new"});
  writer.create({.path = "/parent/child"});
  writer.hear();
  TestClient client(cluster, 3);
  tree::JuteWriter body;
  const auto paths = [&](const Strings& list) {
    body.count(list.size());
    for (const std::string& path : list) {
      body.string(path);
    }
  };
  body.int64(seen);
  paths({"/same", "/changed", "/gone"});
  paths({"/new", "/none"});
  paths({"/same", "/parent", "/gone"});
  paths({"/same"});
  paths({});
  client.submit(Operation::set_watches2, body.view());
  EXPECT_EQ(client.hear(), (Strings{"changed /changed", "deleted /gone", "created /new", "children /parent",
                                    "deleted /gone", "ok 1"}));
  writer.create({.path = "/none"});
  writer.set("/same", "1");
  writer.set("/same", "2");
  EXPECT_EQ(client.hear(), (Strings{"created /none", "changed /same", "changed /same"}));

  client.closes_on_event = true;
  client.submit(Operation::set_watches2, body.view());
  EXPECT_EQ(client.hear(), Strings{"changed /same"}) << "a closed connection gets no further event";
}

TEST(znode_service, counts_what_zookeepers_metrics_show) {
  Cluster cluster;
  TestClient first(cluster, 2);
  TestClient second(cluster, 2);
  for (TestClient* const client : {&first, &second}) {
    client->read(Operation::exists, "/a", true);
    client->hear();
  }
  first.create({.path = "/a"});
  first.set("/a", "x");
  first.hear();
  const ZnodeStats follower = cluster[2].service->stats();
  EXPECT_EQ(follower.watchers.created.count(), 1U);
  EXPECT_EQ(follower.watchers.created.sum(), 2) << "clients that watched the node";
  EXPECT_EQ(follower.watchers.data_changed.count(), 0U) << "the watches had ended";
  EXPECT_EQ(follower.leadership.commits, 0U);
  const ZnodeStats leader = cluster[1].service->stats();
  EXPECT_EQ(leader.watchers.created.count(), 0U);
  EXPECT_GE(leader.proposed, 4U) << "two sessions and two writes";
  EXPECT_EQ(leader.expired_sessions, 0U);
  cluster.pass(seconds(30));
  EXPECT_EQ(cluster[1].service->stats().expired_sessions, 2U);
}

TEST(znode_service, reports_quotas_by_top_level_node) {
  Cluster cluster;
  TestClient client(cluster, 1);
  client.create({.path = "/app"});
  client.create({.path = "/app/inner", .data = "1234"});
  client.create({.path = "/zookeeper/quota/app"});
  client.create({.path = "/zookeeper/quota/app/zookeeper_limits",
                 .data = "count=5,bytes=-1=;byteHardLimit=100;countHardLimit=-1"});
  client.create({.path = "/zookeeper/quota/app/zookeeper_stats", .data = "count=0,bytes=0"});
  client.hear();
  const std::map<std::string, QuotaReport> quotas = cluster[1].service->report_quotas();
  ASSERT_EQ(quotas.size(), 1U);
  const QuotaReport& quota = quotas.at("app");
  EXPECT_EQ(quota.count_limit, 5) << "the soft limit, if there is no hard one";
  EXPECT_EQ(quota.bytes_limit, 100);
  EXPECT_EQ(quota.count, 2);
  EXPECT_EQ(quota.bytes, 4);
}

TEST(znode_service, ends_a_silent_session_and_never_a_living_one) {
  Cluster cluster;
  TestClient living(cluster, 2);
  TestClient silent(cluster, 3);
  living.create({.path = "/living", .mode = CreateMode::ephemeral});
  silent.create({.path = "/silent", .mode = CreateMode::ephemeral});
  silent.hear();
  live(cluster, living, seconds(5));
  EXPECT_TRUE(exists(cluster, 1, "/silent")) << "its timeout has not passed";
  live(cluster, living, seconds(4));
  EXPECT_FALSE(exists(cluster, 1, "/silent"));
  EXPECT_EQ(silent.closed, DisconnectReason::session_expired);
  live(cluster, living, seconds(60));
  EXPECT_TRUE(exists(cluster, 1, "/living"));
  EXPECT_EQ(living.closed, std::nullopt);
}

TEST(znode_service, gives_sessions_their_whole_time_again_after_an_election) {
  Cluster cluster;
  TestClient client(cluster, 3);
  client.create({.path = "/e", .mode = CreateMode::ephemeral});
  cluster.pass(seconds(5));
  cluster.elect(2);
  cluster.pass(seconds(5));
  EXPECT_TRUE(exists(cluster, 1, "/e"));
  cluster.pass(seconds(5));
  EXPECT_FALSE(exists(cluster, 1, "/e"));
}

TEST(znode_service, continues_a_session_on_another_node) {
  Cluster cluster;
  TestClient before(cluster, 3);
  before.create({.path = "/e", .mode = CreateMode::ephemeral});
  before.hear();
  TestClient after(cluster, 2, {.timeout_ms = 6000, .session = before.session.id, .password = before.session.password});
  EXPECT_EQ(before.closed, DisconnectReason::session_moved);
  EXPECT_EQ(after.session.id, before.session.id);
  live(cluster, after, seconds(20));
  EXPECT_TRUE(exists(cluster, 1, "/e"));
  after.submit(Operation::close_session, {});
  EXPECT_EQ(after.hear().back(), "ok 1");
  EXPECT_EQ(after.closed, DisconnectReason::session_closed);
  EXPECT_FALSE(exists(cluster, 1, "/e"));
}

TEST(znode_service, refuses_strangers_and_clients_from_the_future) {
  Cluster cluster;
  const TestClient client(cluster, 1);
  const TestClient unknown(cluster, 1, {.timeout_ms = 6000, .session = 77, .password = client.session.password});
  EXPECT_EQ(unknown.closed, DisconnectReason::session_expired);
  const TestClient thief(cluster, 1, {.timeout_ms = 6000, .session = client.session.id, .password = "guessed"});
  EXPECT_EQ(thief.closed, DisconnectReason::session_expired);
  const TestClient future(cluster, 1, {.last_zxid_seen = std::int64_t{1} << 60, .timeout_ms = 6000, .password = {}});
  EXPECT_EQ(future.closed, DisconnectReason::behind);
  EXPECT_EQ(client.closed, std::nullopt);
}

TEST(znode_service, tells_nothing_to_clients_while_the_leader_does_not_hear_of_them) {
  Cluster cluster;
  TestClient client(cluster, 3);
  TestClient other(cluster, 1);
  client.create({.path = "/lock", .mode = CreateMode::ephemeral});
  client.hear();
  cluster[3].is_cut_off = true;
  const Instant cut = cluster.loop.now();
  Instant last = cut;
  while (client.connection != nullptr) {
    client.heard.clear();
    client.ping();
    cluster.pass(milliseconds(500));
    last = client.heard.empty() ? last : cluster.loop.now();
  }
  EXPECT_EQ(client.closed, DisconnectReason::unavailable);
  EXPECT_LE(last - cut, seconds(3) + milliseconds(500)) << "half of the timeout";
  EXPECT_TRUE(exists(cluster, 1, "/lock")) << "the client believes in its session for 4 s more at most";
  live(cluster, other, seconds(8));
  EXPECT_FALSE(exists(cluster, 1, "/lock"));
}

TEST(znode_service, responds_to_unknown_operations_and_closes) {
  Cluster cluster;
  for (const std::int32_t operation : {0, 13, 20, -1, -10, 999}) {
    TestClient client(cluster, 1);
    client.connection->submit(5, operation, {});
    EXPECT_EQ(client.hear(), Strings{"-6 5"}) << operation;
    EXPECT_EQ(client.closed, DisconnectReason::refused);
  }
}

TEST(znode_service, responds_to_pings_while_the_servers_change) {
  struct Members final : service::ClusterMembers {
    Ticket change(service::MemberChange, Instant, service::ResponseCallback) override { return 1; }
    void abandon(Ticket) override {}
    Ticket confirm(Instant, service::ResponseCallback) override { return 1; }
    [[nodiscard]] consensus::CoreStatus status() const override { return {}; }
    Ticket publish(const service::PublishedMember&, Instant, service::ResponseCallback) override { return 1; }
    [[nodiscard]] const service::StoredUrls& stored_urls() const override { return stored; }
    [[nodiscard]] service::PublishedMembers published() const override { return {}; }
    [[nodiscard]] bool is_linked(NodeId) const override { return true; }
    [[nodiscard]] std::vector<consensus::MemberUrls> urls() const override { return {}; }
    service::StoredUrls stored;
  } members;
  ZnodeConfig config;
  config.members = &members;
  Cluster cluster(config);
  TestClient client(cluster, 2);
  client.submit(Operation::reconfigure, {});
  client.read(Operation::exists, "/a");
  client.ping();
  EXPECT_EQ(client.hear(), Strings{}) << "no response overtakes another";
}

TEST(znode_service, a_refused_reconfig_takes_a_zxid) {  // as in ZooKeeper, like every write that fails
  Cluster cluster;
  TestClient client(cluster, 2);
  client.create({.path = "/a"});
  client.submit(Operation::reconfigure, {});
  EXPECT_EQ(client.hear().size(), 2U);
  EXPECT_EQ(client.responses[1].error, tree::ErrorCode::reconfiguration_disabled);
  EXPECT_EQ(client.responses[1].zxid, client.responses[0].zxid + 1);
}

TEST(znode_service, refuses_a_long_access_list_before_the_leader_hears_of_it) {
  Cluster cluster;
  TestClient client(cluster, 2);
  std::vector<tree::Identity> users;
  tree::Acl everybody;
  for (std::uint32_t i = 0; i < 90; ++i) {
    users.push_back({"digest", "user" + std::to_string(i) + ":" + std::string(28, 'x')});
    everybody.push_back({.permissions = i, .grantee = {"auth", ""}});
  }
  client.connection->set_identities(users);
  client.hear();
  const std::size_t entries = cluster.log.size();
  client.create({.path = "/a", .acl = everybody});
  client.submit(
      Operation::multi,
      tree::test::multi_body({{Operation::create, tree::test::create_body({.path = "/a", .acl = everybody})}}));
  client.read(Operation::exists, "/a");
  EXPECT_EQ(client.hear(), (Strings{"-114 1", "-114 2", "-101 3"}));
  EXPECT_EQ(cluster.log.size(), entries);
  everybody.resize(5);
  client.create({.path = "/a", .acl = everybody});
  EXPECT_EQ(client.hear(), Strings{"ok 4"});
}

TEST(znode_service, refuses_names_that_are_none_for_their_scheme) {
  Cluster cluster;
  TestClient client(cluster, 2);
  const auto is_taken = [&client](const std::string& scheme, const std::string& id) {
    client.create({.path = "/a", .mode = CreateMode::persistent_sequential, .acl = {{31, {scheme, id}}}});
    client.hear();
    return client.responses.back().error != tree::ErrorCode::invalid_acl;
  };
  for (const char* const name : {"a", "a/b/c", "a@B", "a/host@B"}) {
    EXPECT_TRUE(is_taken("sasl", name)) << name;
  }
  for (const char* const name : {"a@B@C", "a/b/c@B", "a@B/c"}) {
    EXPECT_FALSE(is_taken("sasl", name)) << name;
  }
  EXPECT_TRUE(is_taken("x509", "CN=alice"));
  EXPECT_FALSE(is_taken("x509", "alice"));
}

TEST(znode_service, a_write_has_the_identities_with_which_it_was_checked) {
  Cluster cluster;
  TestClient client(cluster, 2);
  client.read(Operation::sync, "/");
  client.create({.path = "/a", .acl = {{31, {"auth", ""}}}});  // waits for the sync
  client.connection->set_identities({{"digest", "user:" + std::string(28, 'x')}});
  EXPECT_EQ(client.hear(), (Strings{"ok 1", "-114 2"})) << "the client had none";
}

TEST(znode_service, deletes_used_containers_and_nodes_whose_time_has_ended) {
  Cluster cluster;
  TestClient client(cluster, 2);
  client.create({.path = "/used", .mode = CreateMode::container});
  client.create({.path = "/used/child"});
  client.create({.path = "/unused", .mode = CreateMode::container});
  client.erase("/used/child");
  client.hear();
  EXPECT_TRUE(exists(cluster, 1, "/used"));
  live(cluster, client, seconds(61));
  EXPECT_FALSE(exists(cluster, 1, "/used"));
  EXPECT_TRUE(exists(cluster, 1, "/unused"));
}

TEST(znode_service, reports_a_quota_once_when_its_soft_limit_is_passed) {
  Strings exceeded;
  ZnodeConfig config;
  config.on_quota_exceeded = [&exceeded](const tree::ExceededQuota& quota) {
    exceeded.push_back(quota.path + " " + tree::Quotas::usage_text(quota.usage));
  };
  Cluster cluster(config);
  TestClient client(cluster, 2);
  client.create({.path = "/a"});
  client.create({.path = "/zookeeper/quota/a"});
  client.create({.path = "/zookeeper/quota/a/zookeeper_limits", .data = "count=2,bytes=-1"});
  client.create({.path = "/a/1"});
  client.hear();
  EXPECT_EQ(exceeded, Strings());
  client.create({.path = "/a/2"});
  client.create({.path = "/a/3"});
  client.hear();
  EXPECT_EQ(exceeded, Strings{"/a count=3,bytes=0"});
  client.erase("/a/2");
  client.erase("/a/3");
  client.create({.path = "/a/4", .data = "x"});
  client.hear();
  EXPECT_EQ(exceeded, (Strings{"/a count=3,bytes=0", "/a count=3,bytes=1"}));
}

TEST(znode_service, may_lose_a_client_inside_its_own_callback) {
  Cluster cluster;
  struct Hasty final : ZnodeClient {
    void on_connected(const ZnodeSession&) override {
      connection->submit(1, std::to_underlying(Operation::ping), {});
      connection->submit(2, std::to_underlying(Operation::ping), {});
    }
    [[nodiscard]] bool accepts_responses() const override { return true; }
    void on_response(const ZnodeResponse& response) override {
      ++responses;
      connection->submit(response.xid + 10, std::to_underlying(Operation::ping), {});
      connection->close();
    }
    void on_event(const ZnodeEvent&) override {}
    void on_closed(DisconnectReason) override { ADD_FAILURE() << "it closed the connection itself"; }
    ZnodeConnection* connection = nullptr;
    int responses = 0;
  } client;
  client.connection = &cluster[2].service->connect({.timeout_ms = 6000, .password = {}}, {}, client);
  cluster.settle();
  EXPECT_EQ(client.responses, 1);
  EXPECT_EQ(cluster[2].service->stats().connections, 0U);
}

TEST(znode_service, shows_all_ephemerals_of_a_session_or_none) {
  constexpr std::int32_t kNodes = 30;
  Cluster cluster;
  TestClient owner(cluster, 1);
  TestClient reader(cluster, 1);
  for (int i = 0; i < kNodes; ++i) {
    owner.create({.path = "/" + std::to_string(i), .mode = CreateMode::ephemeral});
  }
  cluster.settle();
  cluster.work_units = 10;
  owner.submit(Operation::close_session, {});
  for (int i = 0; i < 2 * kNodes; ++i) {
    reader.read(Operation::get_children, "/");
    cluster.pass(Cluster::kHop);
  }
  cluster.settle();
  EXPECT_GT(cluster.pauses, kNodes / 10);
  ASSERT_EQ(reader.responses.size(), 2U * kNodes);
  for (const ZnodeResponse& response : reader.responses) {
    const std::int32_t children = tree::JuteReader(response.body.view()).int32();
    EXPECT_TRUE(children == kNodes + 1 || children == 1) << children;
  }
}

TEST(znode_service, admits_clients_without_waiting_for_addresses_that_nobody_announces) {
  ZnodeConfig config;
  config.client_address = "0.0.0.0:2181";
  config.announces_client_address = false;
  Cluster cluster(config);
  cluster.pass(seconds(1));
  const TestClient client(cluster, 1);
  EXPECT_NE(client.session.id, 0);
}

TEST(znode_service, keeps_the_servers_in_the_configuration_node) {
  ZnodeConfig config;
  config.client_address = "0.0.0.0:2181";
  Cluster cluster(config);
  TestClient client(cluster, 1);
  live(cluster, client, seconds(3));
  client.responses.clear();
  client.read(Operation::get_data, "/zookeeper/config", true);
  client.hear();
  const std::string text = client.data(0);
  EXPECT_TRUE(
      text.starts_with("server.1=a:1:2:participant;0.0.0.0:2181\n"
                       "server.2=b:1:2:participant;0.0.0.0:2181\n"
                       "server.3=c:1:2:participant;0.0.0.0:2181\nversion="))
      << text;
  const auto events = [&] {
    live(cluster, client, seconds(3));
    return std::ranges::count(client.hear(), std::string("changed /zookeeper/config"));
  };
  EXPECT_EQ(events(), 0) << "nothing is left to write";
  cluster[1].known_member_urls.pop_back();
  EXPECT_EQ(events(), 0) << "a member stays listed while the leader does not know its address";
  for (auto& node : cluster.nodes) {
    node->own.membership = {.voters = {NodeId(1), NodeId(2)}, .outgoing_voters = {}, .learners = {}};
  }
  EXPECT_EQ(events(), 1);
}

/// The text of /zookeeper/config for a client that reads it as soon as it has a session.
std::string first_configuration(Cluster& cluster, std::uint64_t node) {
  TestClient client(cluster, node, {.timeout_ms = 30'000});
  for (int i = 0; i < 1000 && client.session.id == 0; ++i) {
    cluster.settle();
  }
  if (client.session.id == 0) {
    return "no session";
  }
  client.read(Operation::get_data, "/zookeeper/config");
  const std::string text = client.data(0);
  return text.substr(0, text.find("version="));
}

TEST(znode_service, the_first_client_finds_all_servers_in_the_configuration_node) {
  ZnodeConfig config;
  config.client_address = "0.0.0.0:2181";
  Cluster cluster(config);
  EXPECT_EQ(first_configuration(cluster, 2),
            "server.1=a:1:2:participant;0.0.0.0:2181\nserver.2=b:1:2:participant;0.0.0.0:2181\n"
            "server.3=c:1:2:participant;0.0.0.0:2181\n");
}

TEST(znode_service, the_first_client_of_a_new_server_finds_it_in_the_configuration_node) {
  ZnodeConfig config;
  config.client_address = "0.0.0.0:2181";
  Cluster cluster(config);
  for (auto& node : cluster.nodes) {
    node->own.membership.voters.pop_back();
  }
  cluster.pass(seconds(2));
  EXPECT_FALSE(first_configuration(cluster, 1).contains("server.3"));
  for (auto& node : cluster.nodes) {
    node->own.membership.learners = {NodeId(3)};
  }
  EXPECT_TRUE(first_configuration(cluster, 3).contains("server.3=c:1:2:observer;0.0.0.0:2181\n"));
}

TEST(znode_service, a_server_that_hangs_does_not_keep_the_first_client_out) {
  ZnodeConfig config;
  config.client_address = "0.0.0.0:2181";
  Cluster unknown(config);
  unknown[3].is_cut_off = true;
  EXPECT_TRUE(first_configuration(unknown, 2).ends_with("server.3=c:1:2:participant\n"));
  config.client_addresses["c:1"] = "c:2181";
  Cluster known(config);
  known[3].is_cut_off = true;
  EXPECT_TRUE(first_configuration(known, 2).ends_with("server.3=c:1:2:participant;c:2181\n"));
}

TEST(znode_service, a_client_that_asks_for_the_features_of_clickhouse_keeper_gets_its_responses) {
  Cluster cluster;
  TestClient client(cluster, 1);
  const std::string request = tree::test::multi_body({{Operation::get_data, tree::test::read_body("/none")}});
  client.submit(Operation::multi_read, request);
  client.read(Operation::get_data, "/keeper/feature_flags");
  client.submit(Operation::multi_read, request);
  client.hear();
  const auto type = [&client](std::size_t response) {
    return tree::JuteReader(client.responses.at(response).body.view()).int32();
  };
  EXPECT_EQ(type(0), std::to_underlying(Operation::error));
  EXPECT_EQ(type(2), std::to_underlying(Operation::get_data));
}

// As with `clientPort=` in zoo.cfg: Curator then keeps the addresses that it was given.
TEST(znode_service, the_configuration_node_has_addresses_of_clients_for_all_servers_or_none) {
  ZnodeConfig config;
  config.client_address = "0.0.0.0:2181";
  config.announces_client_address = false;
  config.skips_acl = true;
  Cluster cluster(config);
  TestClient client(cluster, 1);
  const auto text = [&] {
    live(cluster, client, seconds(3));
    client.hear();
    client.responses.clear();
    client.read(Operation::get_data, "/zookeeper/config");
    client.hear();
    return client.data(0);
  };
  EXPECT_TRUE(text().starts_with("server.1=a:1:2:participant\nserver.2=b:1:2:participant\n")) << text();
  client.set("/zookeeper/config", "server.1=a:1:2:participant\nserver.3=c:1:2:participant;c:2181\nversion=7");
  EXPECT_TRUE(
      text().starts_with("server.1=a:1:2:participant;0.0.0.0:2181\n"
                         "server.2=b:1:2:participant;0.0.0.0:2181\n"
                         "server.3=c:1:2:participant;"))
      << text();
}

}  // namespace
}  // namespace quorate::zookeeper
