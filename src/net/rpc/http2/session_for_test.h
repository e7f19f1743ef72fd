#pragma once
// An Http2Session with a client in memory, for the tests of its two flows. Only a session can make the calls that they
// work on. The test decides when each side reads, and when memory is reserved.
//
// Each run() ends with the session's own check of its totals. Owned by a test.

#include <cstddef>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include <gtest/gtest.h>

#include "net/rpc/client_memory.h"
#include "net/rpc/h2_client_for_test.h"
#include "net/rpc/http2/session.h"
#include "net/rpc/service_for_test.h"
#include "simulator/fakes/loop.h"

namespace quorate::rpc::testing {

class SessionTest : public ::testing::Test {
 protected:
  static constexpr std::string_view kEchoPath = "/test.Service/Echo";
  static constexpr std::string_view kHoldPath = "/test.Service/Hold";
  static constexpr std::string_view kChatPath = "/test.Service/Chat";
  /// The window of a stream is then HTTP/2's initial one.
  static constexpr std::size_t kMemoryBytes = 64U << 20;

  struct Socket final : TestOutput {
    explicit Socket(ClientMemory& the_memory) : accounts(the_memory) {}
    ClientMemory* memory() const override { return &accounts; }
    bool reserve(std::size_t size) override {
      reservations.push_back(size);
      return grants_reservations;
    }

    ClientMemory& accounts;
    bool grants_reservations = true;
    std::vector<std::size_t> reservations;  ///< those that were asked for
  };
  struct Service final : TestHandler {
    void on_writable(Call& call) override { resumed.push_back(&call); }
    std::vector<Call*> resumed;
  };

  void connect(const ServerLimits& limits = {}) {
    session.emplace(limits, handler, http, socket, now);
    run();
  }
  /// Carries bytes in both directions until none are left.
  void run() {
    for (bool has_moved = true; has_moved;) {
      const std::string sent = client.take_bytes();
      ASSERT_TRUE(sent.empty() || session->receive(sent, now));
      socket.flush_requested = false;
      ASSERT_TRUE(session->flush());
      const bool drains = !socket.holds_back && !socket.bytes.empty();
      if (drains) {
        client.receive(std::exchange(socket.bytes, {}));
        session->on_drained();
      }
      has_moved = !sent.empty() || drains || socket.flush_requested;
    }
    ASSERT_TRUE(session->check_timeouts(now));
  }
  /// False if the connection has timed out.
  bool pass(Duration time) { return session->check_timeouts(now += time); }

  fakes::TestLoop loop;
  ClientMemory memory{kMemoryBytes, loop, loop, {}};
  Instant now;
  Socket socket{memory};
  Service handler;
  TestHttp http;
  TestClient client;
  std::optional<Http2Session> session;
};

}  // namespace quorate::rpc::testing
