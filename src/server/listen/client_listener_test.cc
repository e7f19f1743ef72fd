// Tests ClientListener, including its counts of the connections that the server closes.

#include "server/listen/client_listener.h"

#include <string>
#include <vector>

#include <gtest/gtest.h>

#include "admission/port/port_admission.h"
#include "net/rpc/h2_client_for_test.h"
#include "net/rpc/service_for_test.h"

namespace quorate::server {
namespace {

using Reasons = ClientListener::Reasons;

/// An event loop that the test steps manually.
class StepLoop final : public env::Loop, public env::Clock {
 public:
  Instant now() const override { return {}; }
  WallTime wall() const override { return {}; }
  env::TimerId arm(Instant, Callback<> fired) override {
    timer = fired;
    return 1;
  }
  void cancel(env::TimerId) override {}
  void defer(Callback<> work) override { deferred.push_back(work); }
  void end_iteration() {
    for (std::size_t i = 0; i < deferred.size(); ++i) {
      const Callback<> work = deferred[i];
      work();
    }
    deferred.clear();
  }
  std::vector<Callback<>> deferred;
  Callback<> timer;  ///< the last one
};

/// Does a part of its work in each flush.
class StepConnection final : public rpc::Connection {
 public:
  StepConnection(rpc::Output& output, int& flushes) : output_(output), flushes_(flushes) {}
  bool receive(Buffer, Instant) override { return true; }
  bool flush() override {
    ++flushes_;
    output_.request_later_flush();
    return true;
  }
  bool on_drained() override { return true; }
  bool check_timeouts(Instant) override { return true; }
  void shut_down() override {}
  bool wants_flush() const override { return false; }
  rpc::MemoryUse memory_use() const override { return {}; }

 private:
  rpc::Output& output_;
  int& flushes_;
};

/// Forwards the server's output to the client.
class ClientStream final : public env::Stream {
 public:
  explicit ClientStream(rpc::testing::TestClient& client) : client_(client) {}
  void send(std::span<const Buffer> chunks) override {
    for (const Buffer& chunk : chunks) {
      client_.receive(chunk.view());
    }
  }
  [[nodiscard]] std::size_t unsent_bytes() const override { return 0; }

 private:
  rpc::testing::TestClient& client_;
};

class ClientListenerTest : public ::testing::Test {
 protected:
  env::StreamEvents& connect() {
    env::StreamEvents& server = listener.on_accepted(std::make_unique<ClientStream>(client), "client");
    loop.end_iteration();
    return server;
  }
  void exchange(env::StreamEvents& server) {
    for (std::string bytes = client.take_bytes(); !bytes.empty(); bytes = client.take_bytes()) {
      server.on_bytes(Buffer::copy_of(bytes));
      loop.end_iteration();
    }
  }

  rpc::testing::TestHandler handler;
  rpc::testing::TestHttp http;
  StepLoop loop;
  rpc::testing::TestClient client;
  admission::Admission admission{loop, loop};
  admission::PortAdmission port{{{}, handler, http}, admission, loop};
  ClientListener listener{port, loop, loop, 1};
};

TEST_F(ClientListenerTest, CountsAnOrderlyStopOnce) {
  env::StreamEvents& server = connect();
  exchange(server);
  EXPECT_EQ(listener.ended_connections(), (Reasons{{"NO_ERROR", 0}}));
  listener.shut_down();  // sends GOAWAY, and another one after the client acknowledges a PING
  loop.end_iteration();
  exchange(server);
  EXPECT_EQ(listener.ended_connections(), (Reasons{{"NO_ERROR", 1}}));
}

TEST_F(ClientListenerTest, FlushesAConnectionAgainInTheNextIteration) {
  int flushes = 0;
  ClientListener steps([&](rpc::Output& output) { return std::make_unique<StepConnection>(output, flushes); }, loop,
                       loop, 1, nullptr);
  steps.on_accepted(std::make_unique<ClientStream>(client), "client");
  loop.end_iteration();
  EXPECT_EQ(flushes, 1);
  loop.timer();
  loop.end_iteration();
  EXPECT_EQ(flushes, 2);
}

TEST_F(ClientListenerTest, CountsAResetStreamByItsError) {
  env::StreamEvents& server = connect();
  const std::int32_t stream = client.unary("/test.Service/Echo", "x", {{"k", std::string(20'000, 'v')}});
  exchange(server);
  EXPECT_TRUE(client.response(stream).is_closed);
  EXPECT_EQ(listener.reset_streams(), (Reasons{{"INTERNAL_ERROR", 1}, {"NO_ERROR", 0}}));
}

TEST_F(ClientListenerTest, CountsInvalidRequestsAndConnectionsAboveTheLimit) {
  env::StreamEvents& server = connect();
  connect();
  EXPECT_EQ(listener.connection_count(), 1U);
  server.on_bytes(Buffer::copy_of("no HTTP at all\r\n\r\n"));
  loop.end_iteration();
  EXPECT_EQ(listener.connection_count(), 0U);
  EXPECT_EQ(listener.ended_connections(), (Reasons{{"Bad Request", 1}, {"NO_ERROR", 0}, {"too_many_connections", 1}}));
}

}  // namespace
}  // namespace quorate::server
