#include "net/rpc/http2/outbound_flow.h"

#include <string>
#include <vector>

#include "net/rpc/http2/session_for_test.h"

namespace quorate::rpc {
namespace {

using namespace std::chrono_literals;

class OutboundFlowTest : public testing::SessionTest {
 protected:
  static constexpr std::size_t kLargeBytes = 2U << 20;

  /// Opens a stream, and returns the server's end of it.
  Call& open_stream() {
    last_stream = client.open(kChatPath);
    run();
    return *handler.streams.back();
  }
  Call& open_unary() {
    last_stream = client.unary(kHoldPath, "x");
    run();
    return *handler.held.back();
  }
  /// Then only the socket holds responses back.
  void open_window() {
    nghttp2_session_set_local_window_size(client.session(), NGHTTP2_FLAG_NONE, 0, 1 << 30);
    nghttp2_session_set_local_window_size(client.session(), NGHTTP2_FLAG_NONE, last_stream, 1 << 30);
    run();
  }
  /// Queues `size` bytes, including the message's prefix.
  static void send(Call& call, std::size_t size) {
    const Buffer message = Buffer::adopt(std::string(size - kMessagePrefixBytes, 'x'));
    call.send({&message, 1});
  }

  std::int32_t last_stream = 0;
};

TEST_F(OutboundFlowTest, ASlowSocketGetsLittleAndTheRestStaysInTheCall) {
  connect();
  Call& call = open_stream();
  open_window();
  socket.holds_back = true;
  send(call, kLargeBytes);
  run();
  run();
  EXPECT_NEAR(static_cast<double>(socket.bytes.size()), 256 << 10, 17 << 10);
  EXPECT_GE(call.unsent_bytes(), kLargeBytes);
  EXPECT_NEAR(static_cast<double>(session->memory_use().responses + socket.bytes.size()), kLargeBytes, 1000);
  socket.holds_back = false;
  run();
  EXPECT_EQ(client.response(last_stream).messages.size(), 1U);
  EXPECT_EQ(session->memory_use().responses + session->memory_use().shared + memory.bytes(), 0U);
}

TEST_F(OutboundFlowTest, ASlowSocketGetsEvenLessWhileMemoryIsShort) {
  connect();
  Call& call = open_stream();
  open_window();
  ClientMemory::Charge others(&memory, ClientMemory::Account::responses);
  others.set(kMemoryBytes);
  socket.holds_back = true;
  send(call, kLargeBytes);
  run();
  EXPECT_LT(socket.bytes.size(), 33U << 10);
}

TEST_F(OutboundFlowTest, AFastSocketGetsEverythingInOneFlush) {
  connect();
  Call& call = open_stream();
  open_window();
  send(call, kLargeBytes);
  EXPECT_TRUE(session->flush());
  EXPECT_GT(socket.bytes.size(), kLargeBytes);
}

TEST_F(OutboundFlowTest, ACancelledCallReturnsItsBytesAndIsNotResumed) {
  connect();
  Call& call = open_stream();
  client.reads_data = false;
  send(call, 80'000);
  EXPECT_GT(call.unsent_bytes(), kResumeBelowBytes);
  EXPECT_EQ(session->memory_use().responses, 80'000U);
  EXPECT_GT(session->memory_use().shared, 0U);
  socket.holds_back = true;
  run();
  client.reset(last_stream);
  run();
  socket.holds_back = false;
  run();
  EXPECT_EQ(session->memory_use(), MemoryUse());
  EXPECT_TRUE(handler.resumed.empty());
}

TEST_F(OutboundFlowTest, ProducersResumeOnceAndInTheOrderInWhichTheyPaused) {
  connect();
  const std::vector<Call*> calls = {&open_stream(), &open_stream(), &open_stream(), &open_stream()};
  open_window();
  socket.holds_back = true;
  send(*calls[3], 100'000);
  run();
  for (const std::size_t number : {2U, 0U, 1U, 2U}) {
    EXPECT_GT(calls[number]->unsent_bytes(), kResumeBelowBytes);
  }
  run();
  EXPECT_TRUE(handler.resumed.empty());
  socket.holds_back = false;
  run();
  EXPECT_EQ(handler.resumed, (std::vector{calls[2], calls[0], calls[1]}));
}

TEST_F(OutboundFlowTest, AProducerThatHasQueuedMoreMeanwhileWaitsAgain) {
  connect();
  Call& call = open_stream();
  Call& other = open_stream();
  open_window();
  client.reads_data = false;
  socket.holds_back = true;
  send(other, 100'000);
  run();
  EXPECT_GT(call.unsent_bytes(), kResumeBelowBytes);
  send(call, 200'000);
  socket.holds_back = false;
  run();
  EXPECT_TRUE(handler.resumed.empty());
  last_stream -= 2;
  open_window();
  EXPECT_EQ(handler.resumed, std::vector{&call});
}

TEST_F(OutboundFlowTest, AFullConnectionCountsAllItsBytesAgainstEachCallThatHasSome) {
  constexpr std::size_t kLimit = 1'000'000;
  connect({.max_unsent_bytes = kLimit});
  Call& unary = open_unary();
  Call& idle = open_stream();
  Call& small = open_stream();
  Call& large = open_stream();
  send(small, 10);
  send(large, kLimit - 10);
  EXPECT_EQ(small.unsent_bytes(), 10U);
  send(large, 10);
  EXPECT_EQ(small.unsent_bytes(), kLimit + 10);
  send(large, kLimit - 10);
  EXPECT_EQ(idle.unsent_bytes(), 0U);
  send(large, 10);
  EXPECT_GT(idle.unsent_bytes(), 2 * kLimit);
  EXPECT_EQ(unary.unsent_bytes(), 0U) << "the client may wait for it before it reads the others";
  run();
  EXPECT_EQ(handler.resumed.size(), 2U);
}

TEST_F(OutboundFlowTest, WhileMemoryIsShortAFewUnreadBytesFillTheConnection) {
  connect();
  Call& small = open_stream();
  Call& large = open_stream();
  ClientMemory::Charge others(&memory, ClientMemory::Account::responses);
  others.set(kMemoryBytes);
  send(small, 10);
  send(large, kResumeBelowBytes - 10);
  EXPECT_EQ(small.unsent_bytes(), 10U);
  send(large, 10);
  EXPECT_EQ(small.unsent_bytes(), kResumeBelowBytes + 10);
}

TEST_F(OutboundFlowTest, ASocketMustTakeSomeBytesWithinTheStallTimeout) {
  connect({.stall_timeout = 10s});
  Call& call = open_stream();
  open_window();
  EXPECT_TRUE(pass(100s));
  socket.holds_back = true;
  send(call, 1000);
  run();
  EXPECT_TRUE(pass(10s));
  socket.bytes.pop_back();
  EXPECT_TRUE(pass(10s));
  EXPECT_TRUE(pass(10s));
  EXPECT_FALSE(pass(1ms));
  EXPECT_EQ(socket.ends.back(), "connection answers_not_read");
}

TEST_F(OutboundFlowTest, AClosedWindowEndsOnlyAFinishedCall) {
  connect({.stall_timeout = 10s});
  send(open_stream(), 100'000);
  Call& unary = open_unary();
  send(unary, 100'000);
  unary.finish(Code::ok);
  client.reads_data = false;
  run();
  EXPECT_TRUE(pass(10s));
  run();
  EXPECT_TRUE(socket.ends.empty());
  EXPECT_TRUE(pass(1ms));
  run();
  EXPECT_EQ(client.response(last_stream).error, NGHTTP2_CANCEL);
  EXPECT_EQ(socket.ends.size(), 1U);
}

}  // namespace
}  // namespace quorate::rpc
