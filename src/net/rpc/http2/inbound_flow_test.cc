#include "net/rpc/http2/inbound_flow.h"

#include <string>
#include <vector>

#include "net/rpc/gzip.h"
#include "net/rpc/http2/session_for_test.h"

namespace quorate::rpc {
namespace {

using namespace std::chrono_literals;

class InboundFlowTest : public testing::SessionTest {
 protected:
  static constexpr std::size_t kLargeBytes = 500'000;
  static constexpr std::size_t kWindowBytes = NGHTTP2_INITIAL_WINDOW_SIZE;
  using Messages = std::vector<std::string>;

  void finish_oldest() {
    Call* const oldest = handler.held.front();
    std::erase(handler.held, oldest);
    oldest->finish(Code::ok);
    run();
  }
  [[nodiscard]] std::int32_t window_of(std::int32_t stream) {
    return nghttp2_session_get_stream_remote_window_size(client.session(), stream);
  }
};

TEST_F(InboundFlowTest, TheUnusedCapacityOfAnHttpBodyCounts) {
  connect();
  client.send_raw(client.open("/page", {{"content-type", "application/json"}}), std::string(2049, 'b'));
  run();
  EXPECT_GT(session->memory_use().kept, 4095U);
}

// ---- beginning

TEST_F(InboundFlowTest, CallsBeginInOrderAndOnlyAStreamOvertakes) {
  connect({.max_served_calls = 1});
  for (const char* message : {"1", "2", "3"}) {
    client.unary(kHoldPath, message);
  }
  client.send(client.open(kChatPath), "stream");
  run();
  EXPECT_EQ(handler.messages, (Messages{"1", "stream"}));
  client.unary(kHoldPath, "4");  // it arrives while the slot is free
  for (int i = 0; i < 3; ++i) {
    finish_oldest();
  }
  EXPECT_EQ(handler.messages, (Messages{"1", "stream", "2", "3", "4"}));
}

TEST_F(InboundFlowTest, ACallThatWouldWaitBeyondItsDeadlineIsRefusedIfItsMethodAllows) {
  connect({.max_served_calls = 1});
  for (int i = 0; i < 3; ++i) {
    client.unary(kHoldPath, "slow");
    run();
    ASSERT_TRUE(pass(1s));
    if (i < 2) {
      finish_oldest();
    }
  }
  const auto is_refused = [this](const char* timeout) {
    const std::int32_t stream = client.unary(kHoldPath, "waits", {{"grpc-timeout", timeout}});
    run();
    return client.response(stream).is_closed;
  };
  EXPECT_FALSE(is_refused("3S"));
  handler.methods.find(kHoldPath)->second.overload_text = "too many";
  EXPECT_TRUE(is_refused("3S"));
  EXPECT_FALSE(is_refused("4S"));
  EXPECT_EQ(handler.begun, 3);
  EXPECT_EQ(memory.backlog.late_calls, 1U);
  EXPECT_EQ(memory.backlog.waiting_calls, 2U);
  session.reset();
  EXPECT_EQ(memory.backlog.waiting_calls, 0U);
}

TEST_F(InboundFlowTest, TheHandlerNeverSeesACallThatWasCancelledWhileItWaited) {
  connect({.max_served_calls = 1});
  client.unary(kHoldPath, "1");
  const std::int32_t cancelled = client.unary(kHoldPath, "2");
  run();
  client.reset(cancelled);
  run();
  finish_oldest();
  EXPECT_EQ(handler.begun, 1);
  EXPECT_EQ(handler.gone, 0);
  EXPECT_EQ(session->memory_use(), MemoryUse());
}

TEST_F(InboundFlowTest, AnHttpRequestWaitsLikeACallUntilTheOneBeforeItIsLongLived) {
  connect({.max_served_calls = 1});
  for (int i = 0; i < 2; ++i) {
    client.open("/later", {{":method", "GET"}, {"content-type", "text/plain"}}, /*ends=*/true);
  }
  run();
  ASSERT_EQ(http.later.size(), 1U);
  http.later[0]->set_long_lived();
  run();
  EXPECT_EQ(http.later.size(), 2U);
}

TEST_F(InboundFlowTest, WaitingCallsDoNotUseUpTheWindowOfTheConnection) {
  connect({.max_served_calls = 1, .connection_window_bytes = 100'000});
  const std::int32_t running = client.open(kEchoPath);
  for (int i = 0; i < 10; ++i) {
    client.unary(kEchoPath, std::string(30'000, 'x'));
  }
  run();
  client.send(running, "late");
  run();
  EXPECT_EQ(handler.messages.size(), 11U);
}

// ---- pausing

TEST_F(InboundFlowTest, APausedStreamClosesItsWindowAndLosesNothing) {
  connect();
  const std::int32_t stream = client.open(kChatPath);
  run();
  handler.streams[0]->pause_messages();
  Messages sent;
  for (char letter = 'a'; letter <= 'z'; ++letter) {
    client.send(stream, sent.emplace_back(4000, letter));
  }
  client.half_close(stream);
  run();
  EXPECT_EQ(window_of(stream), 0);
  EXPECT_GE(session->memory_use().kept, kWindowBytes);
  handler.streams[0]->resume_messages();
  EXPECT_TRUE(handler.messages.empty()) << "a handler is not called from its own call";
  run();
  EXPECT_EQ(handler.messages, sent);
  EXPECT_EQ(handler.half_closed, 1);
}

TEST_F(InboundFlowTest, TheEndOfAPausedStreamComesAfterItsMessages) {
  connect();
  const std::int32_t stream = client.open(kChatPath);
  run();
  Call& call = *handler.streams[0];
  call.pause_messages();
  client.send(stream, "last");
  client.half_close(stream);
  run();
  call.resume_messages();
  call.pause_messages();
  run();
  EXPECT_EQ(handler.half_closed, 0);
  call.resume_messages();
  run();
  EXPECT_EQ(handler.messages, Messages{"last"});
  EXPECT_EQ(handler.half_closed, 1);
}

TEST_F(InboundFlowTest, CancelledStreamsReturnTheirBytesToTheConnection) {
  connect({.connection_window_bytes = 100'000});
  for (int i = 0; i < 10; ++i) {
    const std::int32_t stream = client.open(kChatPath);
    run();
    handler.streams[0]->pause_messages();
    client.send(stream, std::string(30'000, 'x'));
    run();
    handler.streams[0]->resume_messages();
    client.reset(stream);
    run();
  }
  EXPECT_EQ(handler.gone, 10);
  client.unary(kEchoPath, "alive");
  run();
  EXPECT_EQ(handler.messages, Messages{"alive"});
}

TEST_F(InboundFlowTest, AStreamGetsNoMessagesWhileItsResponsesAreUnread) {
  connect();
  const std::int32_t stream = client.open(kChatPath);
  client.reads_data = false;
  for (int i = 0; i < 400; ++i) {
    client.send(stream, std::string(4000, 'x'));
  }
  run();
  EXPECT_NEAR(static_cast<double>(session->memory_use().responses), kMaxUnreadBytes, 5000);
  EXPECT_EQ(window_of(stream), 0);
  for (const std::int32_t id : {0, stream}) {
    nghttp2_session_set_local_window_size(client.session(), NGHTTP2_FLAG_NONE, id, 1 << 30);
  }
  run();
  EXPECT_EQ(client.response(stream).messages.size(), 400U);
}

TEST_F(InboundFlowTest, DecompressionGivesWayToOtherConnections) {
  connect();
  std::string message = testing::framed(gzip(std::string(1'500'000, 'x')));
  message[0] = 1;
  client.send_raw(client.open(kHoldPath, {{"grpc-encoding", "gzip"}}), message);
  EXPECT_TRUE(session->receive(client.take_bytes(), now) && session->flush());
  EXPECT_TRUE(handler.messages.empty());
  EXPECT_EQ(socket.later_flushes, 1);
  run();
  ASSERT_EQ(handler.messages.size(), 1U);
  EXPECT_EQ(handler.messages[0].size(), 1'500'000U);
}

// ---- memory

TEST_F(InboundFlowTest, ALargeMessageIsReadOnlyAfterItsReservationAndSmallOnesPass) {
  connect({.message_timeout = 10s});
  socket.grants_reservations = false;
  const std::int32_t large = client.unary(kHoldPath, std::string(kLargeBytes, 'x'));
  run();
  client.unary(kEchoPath, "small");
  EXPECT_TRUE(pass(20s));
  run();
  EXPECT_EQ(handler.messages, Messages{"small"});
  EXPECT_EQ(window_of(large), 0);
  EXPECT_EQ(session->memory_use().reserved + session->memory_use().incomplete, 0U) << "it waits for us";
  session->on_reserved();
  run();
  EXPECT_EQ(handler.messages.size(), 2U);
  EXPECT_EQ(session->memory_use().reserved, kLargeBytes);
  EXPECT_LT(session->memory_use().kept, admission::kSmallMessageBytes);
  finish_oldest();
  EXPECT_EQ(session->memory_use(), MemoryUse());
}

TEST_F(InboundFlowTest, AConnectionAsksForOneReservationAtATime) {
  connect();
  socket.grants_reservations = false;
  const std::int32_t first = client.unary(kHoldPath, std::string(kLargeBytes, 'x'));
  client.unary(kHoldPath, std::string(kLargeBytes + 1, 'x'));
  client.unary(kHoldPath, std::string(kLargeBytes + 2, 'x'));
  run();
  client.reset(first);
  run();
  EXPECT_EQ(socket.reservations, std::vector{kLargeBytes});
  session->on_reserved();
  run();
  EXPECT_EQ(session->memory_use().reserved, kLargeBytes + 1);
  EXPECT_EQ(socket.reservations, (std::vector{kLargeBytes, kLargeBytes + 2}));
}

TEST_F(InboundFlowTest, ALengthAloneReservesNothing) {
  connect();
  const std::int32_t stream = client.open(kHoldPath);
  const std::string message = testing::framed(std::string(kLargeBytes, 'x'));
  client.send_raw(stream, message.substr(0, 1000));
  run();
  EXPECT_TRUE(socket.reservations.empty());
  client.send_raw(stream, message.substr(1000, admission::kSmallMessageBytes));
  run();
  EXPECT_EQ(session->memory_use().incomplete, kLargeBytes) << "now only the client holds it up";
}

TEST_F(InboundFlowTest, AStreamKeepsNoReservationBetweenItsMessages) {
  connect();
  client.send(client.open(kChatPath), std::string(kLargeBytes, 'x'));
  run();
  EXPECT_EQ(handler.messages.size(), 1U);
  EXPECT_EQ(socket.reservations.size(), 1U);
  EXPECT_EQ(session->memory_use().reserved, 0U);
}

TEST_F(InboundFlowTest, RequestsAreTransientButOpenStreamsLast) {
  connect();
  const std::int32_t stream = client.open(kChatPath);
  run();
  EXPECT_EQ(memory.transient_bytes(), 0U);
  const std::size_t lasting = session->memory_use().kept;
  client.unary(kHoldPath, std::string(10'000, 'x'));
  client.send_raw(stream, testing::framed(std::string(20'000, 'x')).substr(0, 10'000));
  run();
  ClientMemory::Charge counted(&memory, ClientMemory::Account::kept);
  EXPECT_EQ(memory.lasting_bytes(), 0U);
  counted.set(session->memory_use().kept);
  EXPECT_NEAR(memory.lasting_bytes(), lasting, admission::kGuaranteedBytes);
  EXPECT_GT(memory.transient_bytes(), 0U);
  session.reset();
  EXPECT_EQ(memory.transient_bytes(), 0U);
}

TEST_F(InboundFlowTest, BesideManyWatchesOnlyAModestHostOpensStreams) {
  socket.address = "10.0.0.1:1";
  connect();
  client.unary(kHoldPath, std::string(50'000, 'x'));
  run();
  const auto statuses_beside = [this](std::string_view remote, std::size_t bytes) {
    ClientMemory::Charge watches(&memory, remote);
    watches.set(bytes);
    const std::int32_t call = client.unary(kEchoPath, "x");
    const std::int32_t stream = client.open(kChatPath);
    run();
    return std::string(client.response(call).status()) + "," + std::string(client.response(stream).status());
  };
  EXPECT_EQ(statuses_beside("10.0.0.1:2", kMemoryBytes / 5 * 4), "0,8");
  EXPECT_EQ(statuses_beside("10.0.0.1:2", kMemoryBytes), "8,8");
  EXPECT_EQ(statuses_beside("10.0.0.2:1", kMemoryBytes), "0,");
}

TEST_F(InboundFlowTest, RefusedCallsWhoseClientDoesNotReadCountAsItsBacklog) {
  connect();
  socket.holds_back = true;
  socket.bytes.assign(1U << 20, '\0');
  for (int i = 0; i < 100; ++i) {
    client.open("/test.Service/Unknown", {{"padding", std::string(10'000, 'p')}});
  }
  run();
  EXPECT_GT(session->memory_use().incomplete, 100U * 10'000);
}

TEST_F(InboundFlowTest, WithoutMemoryAConnectionStillGetsAFewSmallCalls) {
  connect();
  ClientMemory::Charge others(&memory, ClientMemory::Account::kept);
  others.set(kMemoryBytes);
  std::int32_t last = 0;
  for (int i = 0; i < 100; ++i) {
    last = client.unary(kHoldPath, "x");
    run();
  }
  EXPECT_GE(handler.held.size(), 10U);
  EXPECT_LE(session->memory_use().kept, admission::kGuaranteedBytes);
  EXPECT_EQ(client.response(last).status(), "8");
}

}  // namespace
}  // namespace quorate::rpc
