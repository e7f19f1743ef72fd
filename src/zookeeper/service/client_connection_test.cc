// How a client's writes are batched and appended to the log.

#include <random>

#include <gtest/gtest.h>

#include "service/serving/served_group.h"
#include "zookeeper/service/cluster_for_test.h"
#include "zookeeper/tree/command.h"

namespace quorate::zookeeper {
namespace {

/// Sets the root `count` times. Each write expects the version that the previous one produced, starting at `version`.
void set_root(test::TestClient& client, int count, int version = 0, const std::string& data = "x") {
  for (int i = 0; i < count; ++i) {
    client.submit(tree::Operation::set_data, tree::test::set_data_body("/", data, version + i));
  }
}

/// The number of successful writes, and the number of log entries that they use.
std::pair<std::size_t, std::size_t> writes_and_entries(test::TestClient& client) {
  const std::size_t before = client.cluster.log.size();
  const auto is_ok = [](const std::string& response) { return response.starts_with("ok"); };
  const auto writes = static_cast<std::size_t>(std::ranges::count_if(client.hear(), is_ok));
  return {writes, client.cluster.log.size() - before};
}

using Counts = std::pair<std::size_t, std::size_t>;

TEST(znode_batches, writes_of_one_loop_iteration_share_an_entry) {
  test::Cluster cluster;
  test::TestClient client(cluster, 2);
  set_root(client, 30);
  EXPECT_EQ(writes_and_entries(client), Counts(30, 1));
  set_root(client, 300, 30);
  EXPECT_EQ(writes_and_entries(client), Counts(300, 3)) << "128 at most";
  set_root(client, 5, 330, std::string(30'000, 'x'));
  EXPECT_EQ(writes_and_entries(client), Counts(5, 3)) << "64 KiB at most";
  EXPECT_EQ(cluster[2].service->pending(), 0U);
}

TEST(znode_batches, count_as_several_proposals_and_commits_as_in_zookeeper) {
  test::Cluster cluster;
  test::TestClient client(cluster, 2);
  const ZnodeStats before = cluster[1].service->stats();
  set_root(client, 30);
  cluster.settle();
  const ZnodeStats after = cluster[1].service->stats();
  EXPECT_EQ(after.proposed - before.proposed, 30U);
  EXPECT_EQ(after.leadership.commits - before.leadership.commits, 30U);
  EXPECT_LT(after.proposals.max, 100);
  EXPECT_EQ(cluster[2].service->stats().leadership.commits, 0U);
}

TEST(znode_batches, stay_below_the_limit_of_a_request) {
  ZnodeConfig config;
  config.max_request_bytes = 1000;
  test::Cluster cluster(config);
  test::TestClient client(cluster, 2);
  set_root(client, 4, 0, std::string(300, 'x'));
  EXPECT_EQ(writes_and_entries(client), Counts(4, 2));
}

TEST(znode_batches, have_no_write_that_saves_a_whole_node_again) {
  test::Cluster cluster;
  test::TestClient client(cluster, 2);
  set_root(client, 2);
  client.submit(tree::Operation::set_acl, tree::test::set_acl_body("/", tree::test::kOpen));
  set_root(client, 2, 2);
  EXPECT_EQ(writes_and_entries(client), Counts(5, 3));
}

TEST(znode_batches, end_where_the_client_proves_an_identity) {
  test::Cluster cluster;
  test::TestClient client(cluster, 2);
  client.create({.path = "/a", .acl = {{31, {"auth", ""}}}});
  client.connection->set_identities({{"digest", "user:" + std::string(28, 'x')}});
  client.create({.path = "/b", .acl = {{31, {"auth", ""}}}});
  EXPECT_EQ(client.hear(), (std::vector<std::string>{"-114 1", "ok 2"}));
}

TEST(znode_batches, reads_between_their_writes_see_only_the_earlier_ones) {
  for (const std::uint64_t work_units : {1U, 100U}) {
    test::Cluster cluster;
    cluster.work_units = work_units;
    test::TestClient client(cluster, 2);
    for (const char* data : {"1", "2", "3"}) {
      client.set("/", data);
      client.read(tree::Operation::get_data, "/");
    }
    EXPECT_EQ(writes_and_entries(client), Counts(6, 1));
    EXPECT_EQ(client.data(1) + client.data(3) + client.data(5), "123");
  }
}

TEST(znode_batches, keep_the_order_of_writes_when_some_are_sent_again) {
  std::mt19937 random(1);
  for (int round = 0; round < 200; ++round) {
    test::Cluster cluster;
    cluster.work_units = 1 + random() % 4;
    test::TestClient client(cluster, 3);
    int version = 0;
    for (int step = 0; step < 30; ++step) {
      cluster.drops_proposals = random() % 3 == 0;
      const auto count = static_cast<int>(random() % 4);
      set_root(client, count, std::exchange(version, version + count));
      cluster.pass(test::Cluster::kHop);
      if (random() % 5 == 0) {
        cluster.elect(1 + random() % 2);  // the server resends the writes that the previous leader dropped
      }
    }
    cluster.settle();
    cluster.drops_proposals = false;
    cluster.elect(1);
    cluster.pass(std::chrono::milliseconds(500));
    ASSERT_EQ(writes_and_entries(client).first, static_cast<std::size_t>(version)) << round;
  }
}

TEST(znode_batches, each_of_their_writes_counts_when_the_server_slows_clients) {
  ZnodeConfig config;
  config.max_pending_requests = 20;
  test::Cluster cluster(config);
  test::TestClient client(cluster, 2);
  {
    test::TestClient other(cluster, 2);
    set_root(other, 10);
    client.set("/", "x");
    EXPECT_TRUE(client.connection->is_full());
  }
  EXPECT_FALSE(client.connection->is_full()) << "the writes of a closed connection do not count";
  cluster.settle();
  set_root(client, 10);
  EXPECT_FALSE(client.connection->is_full()) << "nor do answered ones";
}

TEST(znode_writes, a_client_may_end_its_session_and_close_at_once) {
  test::Cluster cluster;
  {
    test::TestClient client(cluster, 2);
    client.submit(tree::Operation::close_session, {});
  }
  cluster.settle();
  EXPECT_EQ(cluster[1].service->stats().sessions, 0U);
}

TEST(znode_sessions, a_client_is_not_told_of_a_session_that_may_have_expired_meanwhile) {
  for (const auto& [resumes, has_expiry_arrived] :
       {std::pair(false, false), {false, true}, {true, false}, {true, true}}) {
    ZnodeConfig config;
    config.min_session_timeout = std::chrono::milliseconds(100);
    test::Cluster cluster(config);
    const ZnodeSession earlier = resumes ? test::TestClient(cluster, 2, {.timeout_ms = 1000}).session : ZnodeSession{};
    cluster[2].applies = false;
    test::TestClient client(cluster, 2, {.timeout_ms = 1000, .session = earlier.id, .password = earlier.password});
    cluster.pass(std::chrono::seconds(3));
    ASSERT_EQ(cluster[1].service->stats().sessions, 0U);
    const std::size_t committed = cluster.committed;
    if (!has_expiry_arrived) {
      cluster.committed = cluster[2].next_entry + 1;
    }
    cluster[2].applies = true;
    cluster[2].apply_committed();
    cluster.committed = committed;
    cluster.settle();
    EXPECT_EQ(client.session.id, 0);
    EXPECT_EQ(client.closed, resumes ? DisconnectReason::session_expired : DisconnectReason::unavailable);
  }
}

TEST(znode_sessions, opening_one_may_take_as_long_as_a_write_if_a_leader_is_known) {
  test::Cluster cluster;
  cluster[2].applies = false;
  test::TestClient client(cluster, 2, {.timeout_ms = 6000});
  cluster.pass(std::chrono::seconds(5));
  cluster[2].applies = true;
  cluster[2].apply_committed();
  EXPECT_EQ(client.session.id, 0) << "after half the timeout, the leader must confirm the session first";
  cluster.settle();
  EXPECT_NE(client.session.id, 0);
  EXPECT_EQ(client.closed, std::nullopt);
}

TEST(znode_sessions, opening_one_is_given_up_in_time_if_there_is_no_leader) {
  service::ServedGroups served;
  ZnodeConfig config;
  config.served_groups = &served;
  test::Cluster cluster(config);
  const auto tick_after = [&](Duration time) {
    cluster.pass(time);
    served.by_id.at(GroupId(1))->on_tick({});  // node 3 has registered last
  };
  const test::TestClient connected(cluster, 3, {.timeout_ms = 40'000});
  cluster.commits = false;
  const test::TestClient early(cluster, 3);
  tick_after(config.time_to_connect);
  EXPECT_EQ(early.closed, std::nullopt) << "there is a leader";

  const test::TestClient late(cluster, 3);
  cluster.lose_leader();
  const test::TestClient last(cluster, 3);
  tick_after(config.time_to_connect / 2);
  EXPECT_EQ(early.closed, DisconnectReason::unavailable);
  EXPECT_EQ(late.closed, std::nullopt) << "an election takes less";
  EXPECT_EQ(last.closed, std::nullopt);
  tick_after(config.time_to_connect / 2);
  EXPECT_EQ(late.closed, DisconnectReason::unavailable);
  EXPECT_EQ(last.closed, DisconnectReason::unavailable);
  EXPECT_EQ(connected.closed, std::nullopt);
}

TEST(znode_sessions, one_whose_watches_never_fit_expires_unless_another_server_has_room) {
  for (const bool moves : {false, true}) {
    test::Cluster cluster;
    const ZnodeSession session = test::TestClient(cluster, 2).session;
    const ZnodeConnect again{.timeout_ms = 6000, .session = session.id, .password = session.password};
    for (int second = 0; second < (moves ? 9 : 20); ++second) {
      test::TestClient client(cluster, 2, again);
      ASSERT_EQ(client.closed.has_value(), second > 6) << second;
      if (!client.closed) {
        client.has_room_for_watches = false;
        client.submit(tree::Operation::set_watches, std::string(20, '\0'));
      }
      cluster.pass(std::chrono::seconds(1));
    }
    const test::TestClient last(cluster, moves ? 3 : 2, again);
    EXPECT_EQ(last.closed, moves ? std::nullopt : std::optional(DisconnectReason::session_expired));
  }
}

TEST(znode_writes, wait_behind_a_long_apply_but_not_without_a_leader) {
  test::Cluster cluster;
  cluster.applies_before_reads = false;
  test::TestClient client(cluster, 2, {.timeout_ms = 40'000});
  cluster[2].applies = false;
  client.set("/", "1");
  client.read(tree::Operation::sync, "/");
  cluster.pass(std::chrono::seconds(15));
  cluster[2].applies = true;
  cluster[2].apply_committed();
  cluster.pass(std::chrono::seconds(1));
  ASSERT_EQ(client.hear(), (std::vector<std::string>{"ok 1", "ok 2"}));

  cluster[2].applies = false;
  client.set("/", "2");
  cluster.pass(std::chrono::seconds(8));
  EXPECT_EQ(client.closed, std::nullopt);
  cluster.lose_leader();
  cluster.pass(std::chrono::milliseconds(200));
  EXPECT_EQ(client.closed, DisconnectReason::unavailable);
}

TEST(znode_writes, outlast_the_request_timeout_only_behind_a_saturated_link) {
  for (const service::Obstacle obstacle : {service::Obstacle::slow_link, service::Obstacle::none}) {
    service::ServedGroups served;
    ZnodeConfig config;
    config.served_groups = &served;
    test::Cluster cluster(config);
    test::TestClient client(cluster, 3, {.timeout_ms = 40'000});
    served.by_id.at(GroupId(1))->on_tick({.obstacle = obstacle});  // node 3 has registered last
    cluster.commits = false;
    client.set("/", "1");
    cluster.pass(config.request_timeout + std::chrono::seconds(3));
    cluster.commit();
    const bool is_saturated = obstacle == service::Obstacle::slow_link;
    EXPECT_EQ(client.hear().size(), is_saturated ? 1U : 0U);
    EXPECT_EQ(client.closed.has_value(), !is_saturated);
  }
}

// The engine reports a timeout at the end of the loop iteration. Entries may be applied before that.
TEST(znode_writes, a_later_write_does_not_complete_after_an_earlier_one_has_timed_out) {
  test::Cluster cluster;
  test::TestClient client(cluster, 1, {.timeout_ms = 40'000});
  test::Node& node = cluster[1];
  struct CatchUp {
    void on_time_out(std::uint64_t, const service::Response&) {
      node.is_cut_off = false;
      node.apply_committed();
    }
    test::Node& node;
  } catch_up{node};
  node.is_cut_off = true;
  node.service->propose(encode(tree::ToolCommand{}), Instant::max(),
                        service::ResponseCallback::to<&CatchUp::on_time_out>(&catch_up));
  client.set("/", "1");
  cluster.pass(std::chrono::seconds(1));
  client.set("/", "2");
  cluster.pass(6 * ZnodeConfig().request_timeout);
  EXPECT_EQ(client.closed, DisconnectReason::unavailable);
  EXPECT_TRUE(client.heard.empty());
}

}  // namespace
}  // namespace quorate::zookeeper
