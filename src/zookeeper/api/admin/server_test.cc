// The admin server's responses, with a fake service.

#include "zookeeper/api/admin/server.h"

#include <algorithm>
#include <memory>
#include <vector>

#include <gtest/gtest.h>

#include "simulator/fakes/loop.h"
#include "zookeeper/api/auth/credentials.h"
#include "zookeeper/api/fake_service_for_test.h"
#include "zookeeper/files/format/server_state.h"
#include "zookeeper/tree/store_world_for_test.h"

namespace quorate::zookeeper {
namespace {

struct KeptResponse final : rpc::HttpResponder {
  void respond(rpc::HttpResponse given) override { response = std::move(given); }
  void set_producer(rpc::HttpProducer* the_producer) override { producer = the_producer; }
  void begin(rpc::HttpResponse head) override { response = std::move(head); }
  void add(std::string chunk) override { response.body += chunk; }
  void end() override { has_ended = true; }
  void abort() override {}
  [[nodiscard]] std::size_t unsent_bytes() const override { return reads ? 0 : response.body.size(); }
  rpc::HttpResponse response;
  rpc::HttpProducer* producer = nullptr;
  bool has_ended = false;
  bool reads = true;
};

class AdminServerTest : public ::testing::Test {
 protected:
  rpc::HttpResponse send_request(const std::string& target) { return begin(target, {})->response; }
  std::shared_ptr<KeptResponse> begin(const std::string& target, const std::string& login) {
    const auto kept = std::make_shared<KeptResponse>();
    admin_.on_request({.method = "GET", .target = target, .headers = {{"authorization", login}}, .body = {}}, kept);
    return kept;
  }
  rpc::HttpResponse post(const std::string& target, const std::string& body, const std::string& login) {
    const auto kept = std::make_shared<KeptResponse>();
    admin_.on_request({.method = "POST", .target = target, .headers = {{"authorization", login}}, .body = body}, kept);
    return kept->response;
  }
  int request_snapshot(const std::string& login, const std::string& query = "?streaming=true") {
    return begin("/commands/snapshot" + query, login)->response.status;
  }

  testing::FakeClock clock_;
  fakes::TestLoop loop_;
  testing::FakeService service_;
  testing::FakeServerInfo info_;
  FrontEnd front_end_{service_, info_, clock_, {.super_users = {*identity_of("digest", "super:secret", {})}}};
  BackupRights rights_{{.super_users = {*identity_of("digest", "super:secret", {})}}, clock_};
  AdminServer admin_{front_end_, service_, rights_, clock_, loop_, "/commands", true};
};

TEST_F(AdminServerTest, RespondsToEachName) {
  for (const char* name : {"leader", "lead"}) {
    EXPECT_EQ(send_request("/commands/" + std::string(name)).body,
              "{\"command\":\"leader\",\"error\":null,\"is_leader\":true,\"leader_id\":1,\"leader_ip\":\"a\"}\n");
  }
  EXPECT_EQ(send_request("/commands/conf").body,
            "{\"command\":\"configuration\",\"error\":null,\"client_port\":2181}\n");
  EXPECT_TRUE(send_request("/commands/monitor").body.contains("\"znode_count\":5,"));
  EXPECT_TRUE(send_request("/commands/last_snapshot").body.contains("\"zxid\":\"ffffffffffffffff\",\"timestamp\":-1"));
  service_.tree.saved = {.zxid = 0x100000002, .unix_s = 1798057700};
  EXPECT_TRUE(send_request("/commands/lsnp").body.contains("\"zxid\":\"100000002\",\"timestamp\":1798057700"));
  EXPECT_TRUE(send_request("/commands/observers")
                  .body.contains("\"observers\":[{\"remote_socket_address\":\"b:2888\",\"sid\":4,"
                                 "\"established\":1798057700000,\"queued_packets\":7}]"));
  EXPECT_TRUE(send_request("/commands/sysp").body.contains("\"os.name\":\"Linux\""));
  EXPECT_TRUE(send_request("/commands/zabstate")
                  .body.contains("\"quorum_address\":{\"empty\":false,\"all_addresses\":[\"a:2888\"],"));
  EXPECT_TRUE(send_request("/commands").body.contains("<a href=\"/commands/server_stats\">server_stats</a>"));
  EXPECT_EQ(send_request("/other").status, 404);
}

TEST_F(AdminServerTest, ChangesTheTraceMask) {
  EXPECT_TRUE(send_request("/commands/stmk").body.contains("requires long traceMask"));
  EXPECT_TRUE(send_request("/commands/stmk?traceMask=7").body.contains("\"tracemask\":7"));
}

TEST_F(AdminServerTest, ExplainsARefusal) {
  EXPECT_EQ(send_request("/commands/a%22b\"").body,
            "{\"command\":\"a%22b\\\"\",\"error\":\"Unknown command: a%22b\\\"\"}\n");
  EXPECT_EQ(send_request("/commands/restore").status, 503);
  service_.tree.has_leader = service_.tree.is_serving = false;
  EXPECT_TRUE(send_request("/commands/srvr").body.contains("not currently serving requests"));
  EXPECT_TRUE(send_request("/commands/environment").body.contains("\"host.name\":\"here\""));
}

// The texts and codes are those of ZooKeeper 3.10.
TEST_F(AdminServerTest, ShedsAPartOfTheConnections) {
  const std::string login = "digest super:secret";
  EXPECT_EQ(send_request("/commands/shed").status, 405);
  EXPECT_EQ(post("/commands/shed", R"({"percentage":50})", "").status, 401);
  EXPECT_EQ(post("/commands/shed", R"({"percentage":50})", "digest super:wrong").status, 403);
  for (const auto& [body, reason] :
       {std::pair("", "Request body is required"), std::pair("{}", "Missing required parameter: percentage"),
        std::pair(R"({"percentage": })", "Invalid JSON or failed to read request body"),
        std::pair("50", "Invalid JSON or failed to read request body"),
        std::pair(R"({"percentage": 101})", "Percentage must be between 0 and 100")}) {
    const rpc::HttpResponse refusal = post("/commands/shed_connections", body, login);
    EXPECT_EQ(refusal.status, 400);
    EXPECT_TRUE(refusal.body.contains(reason)) << refusal.body;
  }
  std::vector<std::unique_ptr<testing::FakeClient>> clients;
  for (int i = 0; i < 4; ++i) {
    clients.push_back(std::make_unique<testing::FakeClient>(front_end_, clock_));
  }
  const auto count_open = [&clients] {
    return std::ranges::count_if(clients, [](const auto& client) {
      client->flush();
      return client->is_open;
    });
  };
  EXPECT_EQ(post("/commands/shed_connections", " { \"percentage\" : 50 }\n", login).body,
            "{\"command\":\"shed_connections\",\"error\":null,\"connections_shed\":2,\"percentage_requested\":50}\n");
  EXPECT_EQ(count_open(), 2);
}

TEST_F(AdminServerTest, ASnapshotNeedsTheRightToABackup) {
  for (const char* login : {"", "digest", "basic super:secret"}) {
    EXPECT_EQ(request_snapshot(login), 401) << login;
  }
  EXPECT_EQ(request_snapshot("digest super:wrong"), 403);
  EXPECT_EQ(request_snapshot("digest super:secret", "?streaming=false"), 400);
  EXPECT_TRUE(service_.pins.empty());
  const std::shared_ptr<KeptResponse> first = begin("/commands/snap", "digest super:secret");
  EXPECT_EQ(service_.pins.size(), 1U);
  EXPECT_EQ(request_snapshot("digest super:secret"), 429) << "one at a time";
  first->producer->on_client_gone();
  begin("/commands/snap", "digest super:secret");
  EXPECT_EQ(service_.pins.size(), 2U);
  service_.tree.is_serving = false;
  EXPECT_EQ(request_snapshot("digest super:secret"), 503) << "this server catches up";
}

TEST_F(AdminServerTest, ASnapshotNeedsAQuorumUnlessLostWritesAreAccepted) {
  service_.tree.has_leader = service_.tree.is_serving = false;
  EXPECT_EQ(request_snapshot("digest super:secret"), 503);
  EXPECT_TRUE(service_.pins.empty());
  request_snapshot("digest super:secret", "?streaming=true&accept=lost-writes");
  EXPECT_EQ(service_.pins.size(), 1U);
}

TEST_F(AdminServerTest, AnOldOrEmptyTreeGivesNoRights) {
  service_.is_root_open = true;
  service_.tree.has_leader = service_.tree.is_serving = false;
  EXPECT_EQ(post("/commands/shed", R"({"percentage": 100})", "digest any:body").status, 503);
  EXPECT_EQ(request_snapshot("digest any:body"), 403);
}

TEST_F(AdminServerTest, SnapshotsMayBeSwitchedOff) {
  AdminServer admin(front_end_, service_, rights_, clock_, loop_, "/commands", false);
  const auto kept = std::make_shared<KeptResponse>();
  admin.on_request({.method = "GET", .target = "/commands/snap", .headers = {{"authorization", "digest super:secret"}}},
                   kept);
  EXPECT_EQ(kept->response.status, 503);
  EXPECT_TRUE(service_.pins.empty());
}

TEST_F(AdminServerTest, ASnapshotWaitsForASlowClient) {
  tree::test::World world;
  tree::test::Client client = world.connect();
  for (int i = 0; i < 20; ++i) {
    world.created(client, {.path = "/" + std::to_string(i), .data = std::string(100'000, 'x')});
  }
  world.save(LogIndex(world.log.size()));
  const std::shared_ptr<KeptResponse> download = begin("/commands/snapshot", "digest super:secret");
  download->reads = false;
  const group::RecordSpace space{GroupId(1), group::kFirstGeneration};
  service_.pins.front()(
      {.first = world.records.scan(space.first().view(), space.end_key().view()), .store = &world.records});
  world.loop.pass(std::chrono::seconds(1));
  EXPECT_GT(download->response.body.size(), 200'000U);
  EXPECT_LT(download->response.body.size(), 600'000U);
  download->reads = true;
  download->producer->on_writable();
  world.loop.pass(std::chrono::seconds(1));
  EXPECT_TRUE(download->has_ended);
  EXPECT_GT(download->response.body.size(), 2'000'000U);
}

TEST_F(AdminServerTest, HashComputesTheDigestOfTheTree) {
  tree::test::World world;
  tree::test::Client client = world.connect();
  world.created(client, {.path = "/a", .data = "x"});
  world.save(LogIndex(world.log.size()));
  const std::shared_ptr<KeptResponse> download = begin("/commands/hash", "");
  EXPECT_EQ(send_request("/commands/hash").status, 429) << "one at a time";
  const group::RecordSpace space{GroupId(1), group::kFirstGeneration};
  service_.pins.front()(
      {.first = world.records.scan(space.first().view(), space.end_key().view()), .store = &world.records});
  world.loop.pass(std::chrono::seconds(1));
  EXPECT_EQ(download->response.body,
            "{\"command\":\"hash\",\"error\":null,\"digests\":[{\"zxid\":" + std::to_string(world.store->zxid()) +
                ",\"digest_version\":2,\"digest\":" + std::to_string(files::digest_of(world.store->tree())) + "}]}\n");
}

}  // namespace
}  // namespace quorate::zookeeper
