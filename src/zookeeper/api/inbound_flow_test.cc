#include "zookeeper/api/inbound_flow.h"

#include <string>

#include <gtest/gtest.h>

#include "simulator/fakes/loop.h"
#include "zookeeper/api/fake_service_for_test.h"

namespace quorate::zookeeper {
namespace {

/// A session of 9 s, whose large requests get no reservation. Their share is 12 MB, with an overdraft of 4 MB.
class InboundFlowTest : public ::testing::Test {
 protected:
  static constexpr std::size_t kShareBytes = 12'000'000;

  InboundFlowTest() {
    others.set(kShareBytes);
    client.grants_reservations = false;
    client.send_frame(testing::FakeClient::connect_request());
    session().client->on_connected({.id = 1, .timeout_ms = 9000, .password = "p"});
    client.flush();
  }
  testing::FakeSession& session() { return *service.sessions.back(); }
  void send_create(std::int32_t xid, std::size_t bytes) {
    client.send_frame(testing::FakeClient::request(xid, 1, std::string(bytes, 'x')));
  }
  /// Returns the number of requests in the service.
  std::size_t wait(int ticks) {
    for (; ticks > 0; --ticks) {
      clock.time += std::chrono::seconds(1);
      EXPECT_TRUE(client.connection->check_timeouts(clock.time));
      client.flush();
    }
    return session().requests.size();
  }

  fakes::TestLoop loop;
  rpc::ClientMemory memory{kShareBytes / 3 * 16, loop, loop, [](std::string_view, std::size_t) {}};
  rpc::ClientMemory::Charge others{&memory, rpc::ClientMemory::Account::reserved};
  testing::FakeClock clock;
  testing::FakeService service;
  testing::FakeServerInfo info;
  FrontEnd front_end{service, info, clock, {}};
  testing::FakeClient client{front_end, clock, &memory};
};

TEST_F(InboundFlowTest, TheOldestRequestIsReadBeforeItsClientGivesUp) {
  send_create(1, 100'000);
  EXPECT_EQ(wait(1), 0U);
  EXPECT_EQ(wait(1), 1U);
  const rpc::MemoryUse use = client.connection->memory_use();
  EXPECT_GT(use.reserved, 100'000U);
  client.connection->on_reserved();
  EXPECT_TRUE(client.connection->memory_use() == use) << "the late reservation is not needed";
}

TEST_F(InboundFlowTest, ALaterRequestWaitsForItsReservation) {
  send_create(1, 10);
  send_create(2, 100'000);
  EXPECT_EQ(wait(5), 1U);
}

TEST_F(InboundFlowTest, AClientThatDoesNotReadGetsNoOverdraft) {
  client.socket.has_backlog = true;
  send_create(1, 100'000);
  EXPECT_EQ(wait(5), 0U);
}

TEST_F(InboundFlowTest, TheOverdraftHasALimit) {
  others.set(kShareBytes / 3 * 4);
  send_create(1, 100'000);
  EXPECT_EQ(wait(5), 0U);
}

}  // namespace
}  // namespace quorate::zookeeper
