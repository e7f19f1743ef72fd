#include "etcd/gateway/gateway.h"

#include <map>
#include <string>
#include <vector>

#include <gtest/gtest.h>

#include "etcd/rpc.pb.h"
#include "etcd/service/fake_service_for_test.h"
#include "net/rpc/service_for_test.h"
#include "net/rpc/websocket/websocket.h"
#include "simulator/fakes/heap_in_use_for_test.h"

namespace quorate::etcd::gateway {
namespace {

namespace pb = etcdserverpb;
using rpc::testing::TestResponder;

/// Records the calls. The test responds to them.
class Calls : public rpc::Handler {
 public:
  const rpc::Method* find(std::string_view path) const override {
    const auto found = methods.find(path);
    return found == methods.end() ? nullptr : &found->second;
  }
  bool serves(std::string_view) const override { return true; }
  void on_call(rpc::Call& call) override {
    ++begun;
    last = &call;
    if (pauses_first) {
      call.pause_messages();
    }
  }
  void on_message(rpc::Call& call, Buffer message) override {
    messages.emplace_back(message.view());
    if (pauses) {
      call.pause_messages();
    }
  }
  void on_half_close(rpc::Call&) override { ++half_closed; }
  void on_call_gone(rpc::Call&) override { ++gone; }
  void on_writable(rpc::Call&) override { ++writable; }

  std::map<std::string, rpc::Method, std::less<>> methods = {
      {"/etcdserverpb.KV/Range", {"/etcdserverpb.KV/Range", false, false, 1}},
      {"/etcdserverpb.Lease/LeaseKeepAlive", {"/etcdserverpb.Lease/LeaseKeepAlive", true, true, 2}},
      {"/etcdserverpb.Maintenance/Snapshot", {"/etcdserverpb.Maintenance/Snapshot", false, true, 3}},
      {"/etcdserverpb.Auth/Authenticate", {"/etcdserverpb.Auth/Authenticate", false, false, 4}},
  };
  rpc::Call* last = nullptr;
  std::vector<std::string> messages;
  bool pauses = false;
  bool pauses_first = false;  ///< pauses as soon as the call begins
  int begun = 0;
  int half_closed = 0;
  int gone = 0;
  int writable = 0;
};

/// A connection that becomes a WebSocket, and discards what the server sends.
class UpgradedConnection : public rpc::Upgradable {
 public:
  void upgrade(const rpc::HttpResponse&, std::shared_ptr<rpc::WebSocket> given) override { socket = given; }
  void on_frames_read() override {}
  void on_message_read() override {}
  rpc::ServerLimits limits() const override { return {}; }
  void respond(rpc::HttpResponse) override {}
  void set_producer(rpc::HttpProducer*) override {}
  void begin(rpc::HttpResponse) override {}
  void add(std::string) override {}
  void end() override {}
  void abort() override {}
  std::size_t unsent_bytes() const override { return 0; }

  std::weak_ptr<rpc::WebSocket> socket;
};

class GatewayTest : public ::testing::Test {
 protected:
  using Headers = std::vector<std::pair<std::string, std::string>>;

  std::shared_ptr<TestResponder> send_request(std::string_view target, std::string_view body, Headers headers = {},
                                              std::string_view method = "POST") {
    auto responder = std::make_shared<TestResponder>();
    gateway.on_request({.method = std::string(method),
                        .target = std::string(target),
                        .headers = std::move(headers),
                        .body = std::string(body)},
                       responder);
    return responder;
  }
  void send(const google::protobuf::Message& message) {
    const Buffer bytes = Buffer::copy_of(message.SerializeAsString());
    calls.last->send({&bytes, 1});
  }
  void renewals(std::int64_t id) {
    pb::LeaseKeepAliveResponse response;
    response.set_id(id);
    send(response);
  }

  Calls calls;
  rpc::testing::TestHttp pages;
  testing::FakeTime time;
  admission::Admission admission{time, time};
  Gateway gateway{calls, pages, admission, time, time};
};

TEST_F(GatewayTest, ACallInProgressDoesNotKeepItsJson) {
  if (!fakes::kMeasuresHeap) {
    GTEST_SKIP();
  }
  const std::string body = R"({"key":"Zm9v"})" + std::string(1'000'000, ' ');
  send_request("/v3/kv/range", "{}");  // builds protobuf's tables
  const std::int64_t before = fakes::heap_in_use_bytes();
  const auto page = send_request("/v3/kv/range", body);
  EXPECT_EQ(calls.begun, 2);
  EXPECT_LT(fakes::heap_in_use_bytes() - before, 500'000);
}

TEST_F(GatewayTest, APaddedLoginIsRefused) {
  send_request("/v3/auth/authenticate", "{}" + std::string(4095, ' '));
  EXPECT_EQ(calls.begun, 0);
  send_request("/v3/auth/authenticate", "{}" + std::string(4094, ' '));
  EXPECT_EQ(calls.begun, 1);
}

TEST_F(GatewayTest, TranslatesAUnaryCall) {
  const auto page = send_request("/v3/kv/range?pretty", R"({"key":"Zm9v"} and more)");
  pb::RangeRequest request;
  ASSERT_EQ(calls.messages.size(), 1U);
  EXPECT_TRUE(request.ParseFromString(calls.messages[0]));
  EXPECT_EQ(request.key(), "foo");
  EXPECT_EQ(page->response_count, 0);
  pb::RangeResponse response;
  response.set_count(3);
  send(response);
  calls.last->finish(rpc::Code::ok);
  EXPECT_EQ(page->response_count, 1);
  EXPECT_EQ(page->response.status, 200);
  EXPECT_EQ(page->response.content_type, "application/json");
  EXPECT_EQ(page->response.body, R"({"count":"3"})");
  EXPECT_EQ(page->response.headers.at(0),
            (std::pair<std::string, std::string>("Grpc-Metadata-Content-Type", "application/grpc")));
  EXPECT_EQ(page.use_count(), 1) << "the gateway has released the call";
}

TEST_F(GatewayTest, TranslatesErrors) {
  const auto page = send_request("/v3/kv/range", "");
  EXPECT_EQ(calls.messages, std::vector<std::string>{""}) << "no body is an empty message";
  calls.last->finish(rpc::Code::out_of_range, "etcdserver: \"x\"");
  EXPECT_EQ(page->response.status, 400);
  EXPECT_EQ(page->response.body, R"({"code":11,"message":"etcdserver: \"x\""})");
}

TEST_F(GatewayTest, RefusesWhatItCannotTranslate) {
  EXPECT_EQ(send_request("/v3/kv/range", "{")->response.body, R"({"code":3,"message":"unexpected EOF"})");
  EXPECT_EQ(send_request("/v3/kv/range", R"({"key":5})")->response.status, 400);
  EXPECT_EQ(send_request("/v3/kv/nothing", "{}")->response.status, 404);
  EXPECT_EQ(send_request("/v3/kv/put", "{}")->response.status, 404) << "the handler has no such method";
  EXPECT_EQ(send_request("/v3/kv/range", "", {}, "GET")->response.status, 501);
  EXPECT_EQ(send_request("/v3/kv/range", "", {{"grpc-timeout", "soon"}})->response.status, 400);
  EXPECT_EQ(calls.begun, 0);
  send_request("/v3beta/kv/range", "{}");
  EXPECT_EQ(calls.begun, 1);
  send_request("/other", "", {}, "GET");
  EXPECT_EQ(pages.requests.at(0).target, "/other");
}

TEST_F(GatewayTest, PassesMetadataOn) {
  send_request("/v3/kv/range", "{}",
               {{"authorization", "secret"}, {"grpc-metadata-hasleader", "true"}, {"token", "no"}});
  EXPECT_EQ(calls.last->metadata("authorization"), "secret");
  EXPECT_EQ(calls.last->metadata("hasleader"), "true");
  EXPECT_EQ(calls.last->metadata("token"), "") << "an HTTP header of this name is no metadata";
  EXPECT_EQ(calls.last->metadata("grpcgateway-accept"), "*/*") << "shows that the call came through the gateway";
}

TEST_F(GatewayTest, StreamsInBothDirections) {
  const auto page = send_request("/v3/lease/keepalive", "{\"ID\":5} {\"ID\":\"6\"}\n");
  EXPECT_EQ(calls.messages.size(), 2U);
  EXPECT_EQ(calls.half_closed, 1);
  renewals(5);
  EXPECT_EQ(page->response.body, "{\"result\":{\"ID\":\"5\"}}\n");
  EXPECT_EQ(page->response_count, 0);
  renewals(6);
  calls.last->finish(rpc::Code::unavailable, "etcdserver: no leader");
  EXPECT_EQ(page->response.status, 200) << "the head was sent before";
  EXPECT_EQ(page->response.body,
            "{\"result\":{\"ID\":\"5\"}}\n{\"result\":{\"ID\":\"6\"}}\n"
            "{\"error\":{\"code\":14,\"message\":\"etcdserver: no leader\"}}\n");
  EXPECT_EQ(page->response_count, 1);
}

TEST_F(GatewayTest, AStreamMayFailBeforeItsFirstMessage) {
  const auto page = send_request("/v3/maintenance/snapshot", "{}");
  EXPECT_EQ(calls.half_closed, 0) << "the client sends one message";
  calls.last->finish(rpc::Code::unavailable, "etcdserver: server stopped");
  EXPECT_EQ(page->response.status, 503);
  EXPECT_TRUE(page->response.body.starts_with("{\"error\":{\"code\":14,")) << page->response.body;
}

TEST_F(GatewayTest, AnErrorInTheMiddleOfARequestEndsTheCall) {
  const auto page = send_request("/v3/lease/keepalive", "{\"ID\":5} {bad");
  EXPECT_EQ(calls.gone, 1);
  EXPECT_EQ(page->response.status, 400);
  EXPECT_EQ(page.use_count(), 1) << "the gateway has released the call";
}

TEST_F(GatewayTest, FeedsAFewMessagesInEachLoopIteration) {
  std::string body;
  for (int i = 0; i < 100; ++i) {
    body += "{}";
  }
  send_request("/v3/lease/keepalive", body);
  EXPECT_EQ(calls.messages.size(), 64U);
  time.pass({});
  EXPECT_EQ(calls.messages.size(), 100U);
  EXPECT_EQ(calls.half_closed, 1);
}

TEST_F(GatewayTest, AWebSocketMessageIsTranslatedOnlyWithAGrant) {
  using admission::Admission;
  const auto connection = std::make_shared<UpgradedConnection>();
  gateway.on_request({.method = "GET",
                      .target = "/v3/kv/range",
                      .headers = {{"upgrade", "websocket"},
                                  {"connection", "upgrade"},
                                  {"sec-websocket-version", "13"},
                                  {"sec-websocket-key", "key"}}},
                     connection);
  Admission::Grant whole_window = admission.try_admit({}, {Admission::Kind::call, std::chrono::seconds(1)});
  using namespace std::string_view_literals;
  connection->socket.lock()->receive("\x81\x82\0\0\0\0{}"sv);
  time.pass({});
  EXPECT_EQ(calls.begun, 0);
  whole_window = {};
  time.pass({});
  EXPECT_EQ(calls.messages.size(), 1U);
}

TEST_F(GatewayTest, StopsFeedingAPausedCall) {
  calls.pauses = true;
  send_request("/v3/lease/keepalive", "{}{}");
  EXPECT_EQ(calls.messages.size(), 1U);
  calls.last->resume_messages();
  EXPECT_EQ(calls.messages.size(), 1U) << "never inside the handler's call";
  time.pass({});
  EXPECT_EQ(calls.messages.size(), 2U);
}

TEST_F(GatewayTest, KeepsTheFirstMessageOfACallThatBeginsPaused) {
  calls.pauses_first = true;
  for (const char* target : {"/v3/lease/keepalive", "/v3/maintenance/snapshot"}) {
    calls.messages.clear();
    send_request(target, "{}");
    EXPECT_EQ(calls.messages.size(), 0U);
    calls.last->resume_messages();
    time.pass({});
    EXPECT_EQ(calls.messages.size(), 1U);
  }
  EXPECT_EQ(calls.begun, 2);
  EXPECT_EQ(calls.half_closed, 1);
}

TEST_F(GatewayTest, TranslatesALargeResponseInParts) {
  pb::RangeResponse response;
  response.add_kvs()->set_key("a");
  response.add_kvs()->set_key("b");
  const std::string bytes = response.SerializeAsString();
  const auto page = send_request("/v3/kv/range", "{}");
  calls.last->begin_message(bytes.size());
  calls.last->add_part(Buffer::copy_of(bytes.substr(0, 7)));
  EXPECT_EQ(page->response.body, R"({"kvs":[{"key":"YQ=="})");
  calls.last->add_part(Buffer::copy_of(bytes.substr(7)));
  calls.last->finish(rpc::Code::ok);
  EXPECT_EQ(page->response.body, R"({"kvs":[{"key":"YQ=="},{"key":"Yg=="}]})");
  EXPECT_EQ(page->response_count, 1);
  const auto broken = send_request("/v3/kv/range", "{}");
  calls.last->begin_message(bytes.size());
  calls.last->add_part(Buffer::copy_of(bytes.substr(0, 7)));
  calls.last->finish(rpc::Code::unavailable);
  EXPECT_TRUE(broken->is_aborted);
}

TEST_F(GatewayTest, TellsTheHandlerOfTheClient) {
  const auto page = send_request("/v3/kv/range", "{}");
  page->producer->on_writable();
  EXPECT_EQ(calls.writable, 1);
  page->producer->on_client_gone();
  EXPECT_EQ(calls.gone, 1);
  EXPECT_EQ(page.use_count(), 1) << "the gateway has released the call";
}

TEST_F(GatewayTest, KeepsTheClientsDeadline) {
  const auto page = send_request("/v3/kv/range", "{}", {{"grpc-timeout", "2S"}});
  EXPECT_EQ(calls.last->deadline(), time.now() + std::chrono::seconds(2));
  time.pass(std::chrono::seconds(3));
  EXPECT_EQ(calls.gone, 1);
  EXPECT_EQ(page->response.status, 504);
}

}  // namespace
}  // namespace quorate::etcd::gateway
