// Boundary tests for the service's rules on permissions, quotas and expiry: each condition is tested from both sides.

#include <gtest/gtest.h>

#include "zookeeper/service/cluster_for_test.h"

namespace quorate::zookeeper {
namespace {

class ServiceRules : public ::testing::Test {
 protected:
  using Heard = std::vector<std::string>;
  using Mode = tree::CreateMode;
  using Call = tree::Operation;
  using Seconds = std::chrono::seconds;

  void begin() {
    cluster.emplace(config);
    client.emplace(*cluster, 2);
  }
  static tree::Acl without(tree::Permission permission) {
    return {{31 & ~std::to_underlying(permission), {"world", "anyone"}}};
  }
  tree::ErrorCode last_error() {
    client->hear();
    return client->responses.back().error;
  }
  bool has(ByteView path) { return (*cluster)[1].service->data_of(path).has_value(); }
  void pass_with_pings(int seconds) {
    for (int i = 0; i < seconds; ++i) {
      client->ping();
      cluster->pass(Seconds(1));
    }
  }

  ZnodeConfig config;
  std::optional<test::Cluster> cluster;
  std::optional<test::TestClient> client;
};

// ---- permissions

TEST_F(ServiceRules, AnEventNeedsThePermissionToReadTheNodeThatItNames) {
  begin();
  test::TestClient watcher(*cluster, 3);
  watcher.submit(Call::add_watch, tree::test::erase_body("/", 1));  // recursive
  watcher.submit(Call::add_watch, tree::test::erase_body("/secret", 0));
  watcher.hear();
  client->create({.path = "/secret", .acl = without(tree::Permission::read)});
  client->set("/secret", "x");
  client->create({.path = "/secret/open"});
  client->erase("/secret/open");
  client->erase("/secret");
  EXPECT_EQ(watcher.hear(), (Heard{"created /secret/open", "deleted /secret/open"}));
}

TEST_F(ServiceRules, ARefusedReadSetsNoWatch) {
  begin();
  client->create({.path = "/a", .acl = without(tree::Permission::read)});
  client->read(Call::exists, "/a", true);
  client->read(Call::get_data, "/a", true);
  client->submit(Call::set_acl, tree::test::set_acl_body("/a", tree::test::kOpen));
  client->set("/a", "x");
  EXPECT_EQ(client->hear(), (Heard{"ok 1", "-102 2", "-102 3", "ok 4", "ok 5"}));
}

TEST_F(ServiceRules, ListsCountEverywhereUnlessTheyAreSkipped) {
  for (const bool skips : {false, true}) {
    client.reset();
    config.skips_acl = skips;
    config.read_only_after = Seconds(1);
    begin();
    client->read(Call::exists, "/a", true);
    client->create({.path = "/a", .acl = without(tree::Permission::all)});
    client->set("/a", "x");
    client->read(Call::get_data, "/a");
    EXPECT_EQ(client->hear(), (skips ? Heard{"-101 1", "created /a", "ok 2", "ok 3", "ok 4"}
                                     : Heard{"-101 1", "ok 2", "-102 3", "-102 4"}));
    cluster->lose_leader();
    cluster->pass(Seconds(2));
    test::TestClient reader(*cluster, 3, {.timeout_ms = 6000, .may_be_read_only = true});
    reader.read(Call::get_data, "/a");
    EXPECT_EQ(reader.hear(), Heard{skips ? "ok 1" : "-102 1"});
  }
}

TEST_F(ServiceRules, TheRootIsOwnedByWhoHasEveryPermission) {
  using enum tree::Permission;
  begin();
  client->connection->set_identities({{"super", ""}});
  EXPECT_TRUE((*cluster)[1].service->has_root({}));
  for (const tree::Permission permission : {read, write, create, erase, admin}) {
    client->submit(Call::set_acl, tree::test::set_acl_body("/", without(permission)));
    client->hear();
    EXPECT_FALSE((*cluster)[1].service->has_root({})) << std::to_underlying(permission);
  }
}

TEST_F(ServiceRules, ReconfigNeedsThePermissionToWriteTheConfigurationNode) {
  struct Members final : service::ClusterMembers {
    Ticket change(service::MemberChange, Instant, service::ResponseCallback) override { return ++changes; }
    void abandon(Ticket) override {}
    Ticket confirm(Instant, service::ResponseCallback) override { return 1; }
    [[nodiscard]] consensus::CoreStatus status() const override { return node->own; }
    Ticket publish(const service::PublishedMember&, Instant, service::ResponseCallback) override { return 1; }
    [[nodiscard]] const service::StoredUrls& stored_urls() const override { return stored; }
    [[nodiscard]] service::PublishedMembers published() const override { return {}; }
    [[nodiscard]] bool is_linked(NodeId) const override { return true; }
    [[nodiscard]] std::vector<consensus::MemberUrls> urls() const override { return node->member_urls(); }
    const test::Node* node = nullptr;
    Ticket changes = 0;
    service::StoredUrls stored;
  } members;
  config.members = &members;
  config.client_address = "0.0.0.0:2181";
  begin();
  members.node = &(*cluster)[2];
  cluster->pass(Seconds(1));
  tree::JuteWriter request;
  for (const char* const part : {"", "3", ""}) {  // server 3 leaves
    request.string(part);
  }
  request.int64(-1);
  {
    test::TestClient other(*cluster, 2);
    client->submit(Call::reconfigure, request.view());
    other.submit(Call::reconfigure, request.view());
    EXPECT_EQ(client->hear(), Heard{"-102 1"});
    EXPECT_EQ(other.hear(), Heard{"-102 1"}) << "a concurrent reconfig runs after the first";
  }
  client->connection->set_identities({{"super", ""}});
  client->submit(Call::reconfigure, request.view());
  client->hear();
  EXPECT_EQ(members.changes, 1U);
  client.reset();
  cluster.reset();  // before `members`
}

// ---- quotas

TEST_F(ServiceRules, TheSettingsDecideAboutQuotasAndTimesToLive) {
  for (const bool is_on : {false, true}) {
    client.reset();
    config.enforces_quota = config.allows_ttl = is_on;
    begin();
    client->create({.path = "/zookeeper/quota/a"});
    client->create({.path = "/zookeeper/quota/a/zookeeper_limits", .data = "countHardLimit=0"});
    client->create({.path = "/a"});
    EXPECT_EQ(last_error(), is_on ? tree::ErrorCode::quota_exceeded : tree::ErrorCode::ok);
    client->submit(Call::create_ttl,
                   tree::test::create_body({.path = "/t", .mode = Mode::persistent_with_ttl, .ttl_ms = 1}));
    EXPECT_EQ(last_error(), is_on ? tree::ErrorCode::ok : tree::ErrorCode::unimplemented);
  }
}

// ---- expiry

TEST_F(ServiceRules, ASessionsTimeoutStaysBetweenTheLimits) {
  begin();
  EXPECT_EQ(test::TestClient(*cluster, 1, {.timeout_ms = 3999}).session.timeout_ms, 4000);
  EXPECT_EQ(test::TestClient(*cluster, 1, {.timeout_ms = 40'001}).session.timeout_ms, 40'000);
}

TEST_F(ServiceRules, ASilentSessionLastsForFourThirdsOfItsTimeout) {
  begin();
  client->create({.path = "/e", .mode = Mode::ephemeral});
  cluster->pass(Seconds(8));
  EXPECT_TRUE(has("/e"));
  cluster->pass(Seconds(1));
  EXPECT_FALSE(has("/e"));
}

TEST_F(ServiceRules, ASessionIsRenewedBeforeItsResponsesWouldWait) {
  begin();
  for (std::size_t pings = 1; pings <= 10; ++pings) {
    client->ping();
    EXPECT_EQ(client->heard.size(), pings);
    cluster->pass(Seconds(1));
  }
}

TEST_F(ServiceRules, AServerThatLagsLearnsFromTheLeaderThatASessionHasEnded) {
  begin();
  (*cluster)[2].is_cut_off = true;
  cluster->pass(Seconds(10));
  (*cluster)[2].is_cut_off = false;
  client->ping();
  EXPECT_EQ(client->hear(), Heard());
  EXPECT_EQ(client->closed, DisconnectReason::session_expired);
}

TEST_F(ServiceRules, EventsDoNotKeepASilentSessionAlive) {
  begin();
  test::TestClient silent(*cluster, 3);
  silent.submit(Call::add_watch, tree::test::erase_body("/", 0));
  for (int i = 0; i < 12; ++i) {
    client->set("/", "x");
    pass_with_pings(1);
  }
  EXPECT_EQ(silent.closed, DisconnectReason::session_expired);
}

TEST_F(ServiceRules, TheCleanerProposesOnlyNodesWhoseTimeHasEnded) {
  config.container_check_interval = Seconds(1);
  begin();
  const auto create_with_ttl = [this](const std::string& path) {
    client->submit(Call::create_ttl,
                   tree::test::create_body({.path = path, .mode = Mode::persistent_with_ttl, .ttl_ms = 3500}));
  };
  create_with_ttl("/t");
  create_with_ttl("/parent");
  client->create({.path = "/parent/child"});
  client->hear();
  const std::size_t entries = cluster->log.size();
  pass_with_pings(3);
  EXPECT_EQ(cluster->log.size(), entries);
  pass_with_pings(3);
  EXPECT_EQ(cluster->log.size(), entries + 1);
  EXPECT_FALSE(has("/t"));
}

TEST_F(ServiceRules, TheCleanerDeletesUnusedContainersLateAndFewAtATime) {
  config.container_check_interval = Seconds(1);
  config.unused_container_time = std::chrono::milliseconds(2500);
  config.max_deleted_containers = 1;
  begin();
  client->create({.path = "/a", .mode = Mode::container});
  client->create({.path = "/b", .mode = Mode::container});
  client->hear();
  for (const int left : {2, 2, 1, 0}) {
    pass_with_pings(1);
    EXPECT_EQ(int{has("/a")} + int{has("/b")}, left);
  }
}

TEST_F(ServiceRules, ANewLeaderGoesOnCleaning) {
  config.container_check_interval = Seconds(1);
  begin();
  client->submit(Call::create_ttl,
                 tree::test::create_body({.path = "/t", .mode = Mode::persistent_with_ttl, .ttl_ms = 1}));
  client->hear();
  cluster->elect(3);
  pass_with_pings(2);
  EXPECT_FALSE(has("/t"));
  const auto is_cleaning = [](const auto& entry) {
    const Result<group::Command> command = group::decode_command(entry.command.view());
    return command && command->header.kind == std::to_underlying(tree::CommandKind::tool);
  };
  EXPECT_EQ(std::ranges::count_if(cluster->log, is_cleaning), 1) << "the others do not";
}

}  // namespace
}  // namespace quorate::zookeeper
