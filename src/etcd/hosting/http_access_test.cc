#include "etcd/hosting/http_access.h"

#include <filesystem>

#include <gtest/gtest.h>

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
  ZnodeUiAccess guarded(page, fake, nullptr, clock);
  for (const auto& [token, status] :
       {std::pair{"", 403}, {"u.1", 403}, {"root.2", 403}, {"root.1", 200}, {"Bearer root.1", 200}}) {
    EXPECT_EQ(get(guarded, "/ui/data/znode?path=/", token), status) << token;
  }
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

}  // namespace
}  // namespace quorate::etcd
