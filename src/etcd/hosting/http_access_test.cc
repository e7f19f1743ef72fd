#include "etcd/hosting/http_access.h"

#include <filesystem>

#include <gtest/gtest.h>

#include "env/posix/unix_socket.h"
#include "etcd/service/fake_service_for_test.h"
#include "net/tls/certificates_for_test.h"

namespace quorate::etcd {
namespace {

class HttpAccessTest : public ::testing::Test {
 protected:
  struct AnyPage final : rpc::HttpHandler {
    void on_request(rpc::HttpRequest, std::shared_ptr<rpc::HttpResponder> responder) override {
      responder->respond({.status = 200});
    }
  };
  struct StatusRecorder final : rpc::HttpResponder {
    void respond(rpc::HttpResponse response) override { status = response.status; }
    void set_producer(rpc::HttpProducer*) override {}
    void begin(rpc::HttpResponse) override {}
    void add(std::string) override {}
    void end() override {}
    void abort() override {}
    std::size_t unsent_bytes() const override { return 0; }
    int status = 0;
  };

  static int get(rpc::HttpHandler& handler, const char* target, const char* authorization = "") {
    const auto recorder = std::make_shared<StatusRecorder>();
    handler.on_request({.method = "GET", .target = target, .headers = {{"authorization", authorization}}}, recorder);
    return recorder->status;
  }

  AnyPage page;
};

TEST_F(HttpAccessTest, monitoring_ports_hide_the_debug_pages) {
  MonitoringEndpoints endpoints(page);
  EXPECT_EQ(get(endpoints, "/metrics"), 200);
  EXPECT_EQ(get(endpoints, "/debug/vars"), 404);
}

TEST_F(HttpAccessTest, only_root_views_znodes) {
  using auth::Operation;
  testing::FakeService fake;
  testing::FakeTime clock;
  std::vector<auth::ChangedRecord> records;
  for (const auto& [operation, user] : {std::pair{Operation::user_add, "u"},
                                        {Operation::user_add, "root"},
                                        {Operation::user_grant_role, "root"},
                                        {Operation::enable, ""}}) {
    ASSERT_EQ(fake.fake_store.auth_now.apply(operation, {.name = user, .role = "root"}, records),
              auth::AuthError::none);
  }
  fake.known_tokens.add("root", "root.1", {}, clock.now());
  fake.known_tokens.add("u", "u.1", {}, clock.now());
  Status as_operator;
  ZnodeUiAccess guarded(page, std::make_shared<ui::Sessions>(), fake, nullptr, clock,
                        [&](const service::OperatorCaller&) { return as_operator; });
  for (const auto& [token, status] :
       {std::pair{"", 403}, {"u.1", 403}, {"root.2", 403}, {"root.1", 200}, {"Bearer root.1", 200}}) {
    EXPECT_EQ(get(guarded, "/ui/data/znode?path=/", token), status) << token;
  }
  as_operator = fail(ErrorCode::permission_denied, "no operator");
  EXPECT_EQ(get(guarded, "/ui/data/znode?path=/", "root.1"), 403);
  EXPECT_EQ(get(guarded, "/ui/"), 200);
  fake.catch_up = service::Outcome::catching_up;
  EXPECT_EQ(get(guarded, "/ui/data/znode", "root.1"), 503);
}

TEST_F(HttpAccessTest, a_private_socket_is_only_for_its_owner) {
  const tls::CertificateFolder folder;
  const std::string path = folder.path("page.sock");
  EXPECT_FALSE(keep_private({"unix", path})) << "it does not exist";
  folder.write("page.sock", "");
  EXPECT_TRUE(keep_private({"unix", path}));
  EXPECT_EQ(std::filesystem::status(path).permissions(), std::filesystem::perms(0600));
}

TEST_F(HttpAccessTest, the_web_ui_gets_a_private_socket_only_if_the_members_would_refuse_its_certificate) {
  const tls::CertificateFolder folder;
  folder.issue("only-server", {.usage = "serverAuth"});
  const tls::Settings strict = folder.strict_server();
  const tls::Settings peer{.cert_file = "peer.pem", .key_file = "peer.key"};
  tls::Settings peer_client = peer;
  peer_client.client_cert_file = "peer-client.pem";
  peer_client.client_key_file = "peer-client.key";
  const std::size_t longest = posix::kMaxSocketPathBytes - std::string_view("/page.sock").size();
  const struct {
    const char* description;
    std::string certificate;
    tls::Settings clients, peers;
    std::string presented;
    bool has_socket;
    std::size_t data_dir_bytes = 1;
  } rows[] = {
      {"no certificate is needed", "only-server", folder.server(), peer, "only-server", false},
      {"it is valid for clients too", "server", strict, peer, "server", false},
      {"it is unreadable", "missing", strict, peer, "missing", false},
      {"the peers have none", "only-server", strict, {}, "only-server", true},
      {"the peers have one", "only-server", strict, peer, "peer", true},
      {"the peers have a client certificate", "only-server", strict, peer_client, "peer-client", true},
      {"the longest path", "only-server", strict, peer, "peer", true, longest},
      {"the path is too long", "only-server", strict, peer, "peer", false, longest + 1},
  };
  const auto loop = posix::EventLoop::make().value();
  server::EventLog log({}, "error", {});
  for (const auto& row : rows) {
    SCOPED_TRACE(row.description);
    const client::Security own{.cert_file = folder.path(row.certificate + ".pem"),
                               .key_file = row.certificate + ".key"};
    server::WebUiContext place{*loop, "host:1", own, {}, page, {}};
    const std::string data_dir(row.data_dir_bytes, 'd');
    EXPECT_EQ(avoid_server_certificate(row.clients, row.peers, data_dir, log, place).has_value(), row.has_socket);
    EXPECT_EQ(place.endpoint, row.has_socket ? "unix:" + data_dir + "/page.sock" : "host:1");
    EXPECT_EQ(std::filesystem::path(place.security.cert_file).stem().string(), row.presented);
    EXPECT_EQ(place.security.key_file, row.presented + ".key");
  }
}

}  // namespace
}  // namespace quorate::etcd
