// The request throttle, as several clients of one frontend see it.

#include "zookeeper/api/request_throttle.h"

#include <chrono>
#include <initializer_list>
#include <memory>
#include <string>
#include <vector>

#include <gtest/gtest.h>

#include "zookeeper/api/fake_service_for_test.h"

namespace quorate::zookeeper {
namespace {

class RequestThrottleTest : public ::testing::Test {
 protected:
  using Operation = tree::Operation;
  static constexpr std::chrono::milliseconds kWaitTime{100};

  RequestThrottleTest() {
    for (auto& client : clients) {
      client = std::make_unique<testing::FakeClient>(front_end, clock);
      client->send_frame(testing::FakeClient::connect_request());
      service.sessions.back()->client->on_connected({.id = 1, .timeout_ms = 8000});
    }
    flush_requested();
  }

  /// Sends the requests in one packet. The xids are 1, 2, 3 ...
  void send(std::size_t client, std::initializer_list<Operation> operations) {
    std::string bytes;
    std::int32_t xid = 0;
    for (const Operation operation : operations) {
      bytes += testing::FakeClient::framed(testing::FakeClient::request(++xid, std::to_underlying(operation)));
    }
    clients[client]->send(bytes);
    flush_requested();
  }
  void respond(std::size_t client) {
    service.sessions[client]->respond("");
    flush_requested();
  }
  /// Like the listener, flushes only the connections that have requested it.
  void flush_requested() {
    for (bool again = true; std::exchange(again, false);) {
      for (const auto& client : clients) {
        if (client != nullptr && std::exchange(client->flushes, 0) > 0) {
          client->flush();
          again = true;
        }
      }
    }
  }
  /// The number of requests pending in the service, per client.
  [[nodiscard]] std::string submitted() const {
    std::string numbers;
    for (const auto& session : service.sessions) {
      numbers += std::to_string(session->requests.size());
    }
    return numbers;
  }

  testing::FakeClock clock;
  testing::FakeService service;
  testing::FakeServerInfo info;
  FrontEnd front_end{service, info, clock, {.request_throttle = {.max_requests = 2, .wait_time = kWaitTime}}};
  std::vector<std::unique_ptr<testing::FakeClient>> clients{3};
};

TEST_F(RequestThrottleTest, ClientsTakeTurnsAboveTheLimit) {
  send(0, {Operation::create, Operation::create, Operation::create, Operation::create});
  send(1, {Operation::create});
  send(2, {Operation::create});
  EXPECT_EQ(submitted(), "200");
  EXPECT_FALSE(clients[0]->is_read) << "further requests wait in its socket";
  respond(0);
  EXPECT_EQ(submitted(), "200");
  respond(0);
  EXPECT_EQ(submitted(), "110");
  respond(0);
  EXPECT_EQ(submitted(), "011");
  respond(2);
  EXPECT_EQ(submitted(), "110");
  EXPECT_TRUE(clients[0]->is_read);
  EXPECT_EQ(front_end.report().traffic.throttle_waits, 4U);
}

TEST_F(RequestThrottleTest, ASessionGoesOnAndEndsWithoutWaiting) {
  send(0, {Operation::create, Operation::create, Operation::create});
  EXPECT_EQ(service.sessions[0]->touches, 1) << "for the bytes that arrived";
  send(1, {Operation::ping});
  send(2, {Operation::close_session});
  EXPECT_EQ(submitted(), "211");
}

TEST_F(RequestThrottleTest, RequestsThatHaveWaitedTooLongFail) {
  send(0, {Operation::create, Operation::create});
  send(1, {Operation::create, Operation::get_data, Operation::close_session});
  clock.time += std::chrono::milliseconds(1);
  send(2, {Operation::create});
  clock.time += kWaitTime;
  respond(0);
  respond(0);
  EXPECT_EQ(service.sessions[1]->refused, (std::vector<std::int32_t>{1, 2}));
  EXPECT_EQ(submitted(), "011") << "a session may always end, and the third client has not waited too long";
  EXPECT_EQ(front_end.report().traffic.throttled_requests, 2U);
}

TEST_F(RequestThrottleTest, OnlyTheWaitForTheThrottleLetsARequestFail) {
  service.sessions[1]->max_pending = 1;
  for (int round = 0; round < 2; ++round) {
    send(0, {Operation::create, Operation::create});
    send(1, {Operation::create, Operation::create});
    clock.time += kWaitTime;
    respond(0);
    respond(0);
    clock.time += kWaitTime;  // the second request waits, because the service is full
    respond(1);
    ASSERT_EQ(submitted(), "010");
    respond(1);
  }
  EXPECT_TRUE(service.sessions[1]->refused.empty());
}

TEST_F(RequestThrottleTest, AConnectionThatEndsMakesRoom) {
  send(0, {Operation::create, Operation::create});
  send(1, {Operation::create});
  send(2, {Operation::create});
  service.sessions[1]->end(DisconnectReason::session_moved);
  clients[0].reset();
  flush_requested();
  EXPECT_EQ(submitted().substr(1), "01");
  EXPECT_EQ(front_end.report().traffic.dropped_requests, 1U);
}

TEST_F(RequestThrottleTest, AWaitingClientMayLeave) {
  send(0, {Operation::create, Operation::create});
  send(1, {Operation::create});
  send(2, {Operation::create});
  clients[1].reset();
  respond(0);
  EXPECT_EQ(submitted(), "101");
}

}  // namespace
}  // namespace quorate::zookeeper
