#include "admission/port/port_admission.h"

#include <algorithm>
#include <deque>
#include <string>
#include <vector>

#include <gtest/gtest.h>

#include "net/rpc/h2_client_for_test.h"
#include "net/rpc/service_for_test.h"
#include "simulator/fakes/loop.h"

namespace quorate::admission {
namespace {

using namespace std::chrono_literals;

/// Its handlers know nothing of the admission. Each request takes `work`, and "/later" is never completed.
class PortAdmissionTest : public ::testing::Test, public rpc::HttpHandler, public rpc::Handler {
 protected:
  using Responder = rpc::testing::TestResponder;

  void on_request(rpc::HttpRequest request, std::shared_ptr<rpc::HttpResponder> responder) override {
    loop.stand_still(work);
    if (request.target.ends_with("/later")) {
      pending.push_back(std::move(responder));
    } else {
      responder->respond({});
    }
  }
  const rpc::Method* find(std::string_view /*path*/) const override { return &method; }
  bool serves(std::string_view /*service*/) const override { return true; }
  void on_call(rpc::Call& /*call*/) override { ++open_calls; }
  void on_message(rpc::Call& call, Buffer /*message*/) override {
    loop.stand_still(work);
    ++served_calls;
    --open_calls;
    call.finish(rpc::Code::ok);
  }
  void on_half_close(rpc::Call& /*call*/) override {}
  void on_call_gone(rpc::Call& /*call*/) override { --open_calls; }

  std::shared_ptr<Responder> get(std::string target, std::string remote) {
    auto responder = responders.emplace_back(std::make_shared<Responder>());
    port->admitted_port().http.on_request({.target = std::move(target), .remote = std::move(remote)}, responder);
    return responder;
  }
  void flood(const std::string& target) {
    for (int i = 0; i < 200; ++i) {
      get(target, "10.0.0.1:" + std::to_string(i));
    }
  }
  [[nodiscard]] std::ptrdiff_t responses() const {
    return std::ranges::count(responders, 1, &Responder::response_count);
  }
  void iterate() { loop.fire_next(loop.now()); }

  fakes::TestLoop loop;
  Duration work = 10ms;
  rpc::Method method{.path = "/test.Service/Call"};
  int open_calls = 0;
  int served_calls = 0;
  std::deque<std::shared_ptr<rpc::HttpResponder>> pending;
  std::vector<std::shared_ptr<Responder>> responders;
  Admission admission{loop, loop};
  std::unique_ptr<PortAdmission> port =
      std::make_unique<PortAdmission>(threads::GrpcPort{{}, *this, *this}, admission, loop);
};

TEST_F(PortAdmissionTest, SlowPagesAreBuiltInTurnsAndDelayNoProbe) {
  flood("/metrics");
  EXPECT_EQ(responses(), 1);
  iterate();
  EXPECT_EQ(responses(), 2);
  work = {};
  for (const char* target : {"/livez", "/readyz/x", "/health?x", "//v3/kv/put", "/v3beta/watch"}) {
    EXPECT_EQ(get(target, "10.0.0.1:1")->response_count, 1) << target;
  }
  EXPECT_EQ(get("/healthy", "10.0.0.1:1")->response_count, 0);
  work = 10ms;
  const std::shared_ptr<Responder> other = get("/metrics", "10.0.0.2:1");
  for (int i = 0; i < 5; ++i) {
    iterate();
  }
  EXPECT_EQ(other->response_count, 1);
  loop.pass(1h);
  EXPECT_EQ(responses(), std::ssize(responders));
}

TEST_F(PortAdmissionTest, APageKeepsItsTurnUntilItsHandlerIsDoneButAProbeDoesNot) {
  work = {};
  flood("/later");
  loop.pass(1ms);
  EXPECT_EQ(pending.size(), 16U);
  EXPECT_EQ(get("/metrics", "10.0.0.2:1")->response_count, 1);
  pending.pop_front();
  loop.pass(1ms);
  EXPECT_EQ(pending.size(), 16U);
  for (int i = 0; i < 10; ++i) {  // more than the window of their queue
    flood("/readyz/later");
  }
  loop.pass(1ms);
  EXPECT_EQ(pending.size(), 2016U);
}

TEST_F(PortAdmissionTest, ARequestWhoseClientLeftIsNotServed) {
  get("/metrics", "10.0.0.1:1");
  const std::shared_ptr<Responder> gone = get("/metrics", "10.0.0.1:1");
  gone->producer->on_client_gone();
  loop.pass(1s);
  EXPECT_EQ(gone->response_count, 0);
  EXPECT_EQ(admission.waiting(), 0U);
}

TEST_F(PortAdmissionTest, TheCallsOfThePortWaitForAdmission) {
  const threads::GrpcPort admitted = port->admitted_port();
  {
    rpc::testing::Wire wire(admitted.handler, admitted.http);
    for (int i = 0; i < 10; ++i) {
      (void)wire.client.unary(method.path, "x");
    }
    wire.run();
    EXPECT_EQ(served_calls, 1);
    iterate();
  }
  loop.pass(1s);
  EXPECT_EQ(served_calls, 2);
  EXPECT_EQ(open_calls, 0);
}

}  // namespace
}  // namespace quorate::admission
