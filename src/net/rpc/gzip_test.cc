// Tests gzip for messages and HTTP responses, and the limits on decompression bombs.

#include "net/rpc/gzip.h"

#include <string>
#include <vector>

#include <gtest/gtest.h>

#include "net/rpc/h2_client_for_test.h"
#include "net/rpc/service_for_test.h"

namespace quorate::rpc {
namespace {

class GzipTest : public ::testing::Test {
 protected:
  static constexpr std::size_t kLimit = 1U << 20;

  static std::string flagged(const std::string& packed) { return '\1' + testing::framed(packed).substr(1); }
  std::int32_t open(const std::string& method) {
    return wire.client.open("/test.Service/" + method, {{"grpc-encoding", "gzip"}});
  }
  std::int32_t call(const std::string& method, const std::string& packed) {
    const std::int32_t stream = open(method);
    wire.client.send_raw(stream, flagged(packed));
    wire.client.half_close(stream);
    return stream;
  }
  const testing::Response& response(std::int32_t stream) {
    wire.run();
    return wire.client.response(stream);
  }

  testing::TestHandler handler;
  testing::TestHttp http;
  testing::Wire wire{handler, http, {.max_buffered_bytes = 8 * kLimit, .max_message_bytes = kLimit}};
  const std::string bomb = gzip(std::string(kLimit, 'x'));
};

TEST_F(GzipTest, AStreamMayMixPackedAndPlainMessagesInAnyPieces) {
  const std::int32_t chat = open("Chat");
  for (const char byte :
       flagged(gzip("one")) + testing::framed("two") + flagged(gzip("")) + flagged(gzip("a") + gzip("b"))) {
    wire.client.send_raw(chat, {&byte, 1});
    wire.run();
  }
  wire.client.half_close(chat);
  EXPECT_EQ(response(chat).status(), "0");
  EXPECT_EQ(handler.messages, (std::vector<std::string>{"one", "two", "", "ab"}));
}

TEST_F(GzipTest, TheLimitIsThatOfTheUnpackedMessage) {
  EXPECT_EQ(response(call("Echo", bomb)).messages.at(0), std::string(kLimit, 'x'));
  const testing::Response& above = response(call("Echo", bomb + gzip("x")));
  EXPECT_EQ(above.status(), "8");
  EXPECT_EQ(above.text(), "grpc: received message after decompression larger than max 1048576");
}

TEST_F(GzipTest, DamagedMessagesAreRefused) {
  const std::string good = gzip("text");
  std::string wrong_checksum = good;
  wrong_checksum[good.size() - 8] ^= 1;
  for (const std::string& packed : {std::string(), good.substr(0, good.size() - 1), wrong_checksum, good + "zz"}) {
    EXPECT_EQ(response(call("Echo", packed)).status(), "13");
  }
  EXPECT_TRUE(handler.messages.empty());
}

TEST_F(GzipTest, BombsAreUnpackedOverManyLoopIterationsWhileOtherCallsGoOn) {
  wire.run();
  for (int i = 0; i < 8; ++i) {
    call("Fail", bomb);
  }
  const std::int32_t plain = wire.client.unary("/test.Service/Echo", "x");
  wire.feed(wire.client.take_bytes());
  EXPECT_EQ(wire.client.response(plain).status(), "0");
  EXPECT_EQ(handler.messages.size(), 1U);
  wire.run();
  EXPECT_EQ(handler.messages.size(), 9U);
  EXPECT_GE(wire.output.later_flushes, 12);
}

TEST_F(GzipTest, CallsWaitWhileOthersHoldMuchThatWasUnpacked) {
  handler.keeps_messages = false;
  for (int i = 0; i < 9; ++i) {
    call("Hold", bomb);
  }
  const std::int32_t cancelled = call("Hold", bomb);
  wire.run();
  wire.client.reset(cancelled);
  for (const std::size_t expected : {4U, 4U, 1U}) {
    wire.run();
    ASSERT_EQ(handler.held.size(), expected);
    for (Call* held : std::exchange(handler.held, {})) {
      held->finish(Code::ok);
    }
  }
}

TEST_F(GzipTest, AStreamCannotPileUpBombs) {
  const std::int32_t chat = open("Chat");
  for (int i = 0; i < 9; ++i) {
    wire.client.send_raw(chat, flagged(bomb));
  }
  EXPECT_EQ(response(chat).status(), "8");
  EXPECT_LT(handler.messages.size(), 9U);
  EXPECT_EQ(response(call("Echo", bomb)).status(), "0");
}

TEST(Gzip, PagesArePackedOnlyForClientsThatAsk) {
  const auto body_for = [](const char* codings) {
    return gzip_if_accepted({.headers = {{"accept-encoding", codings}}}, {.body = "page"}).body;
  };
  for (const char* codings : {"gzip", "deflate, GZIP", "zstd;q=1.0, gzip ; q=0.5"}) {
    EXPECT_EQ(body_for(codings), gzip("page")) << codings;
  }
  for (const char* codings : {"", "identity", "gzip;q=0", "gzip;q=0.000", "gzipped", ";,"}) {
    EXPECT_EQ(body_for(codings), "page") << codings;
  }
}

}  // namespace
}  // namespace quorate::rpc
