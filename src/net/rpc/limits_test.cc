// The limits for clients: sizes, rates and timeouts at limit - 1, limit and limit + 1, floods and garbage.

#include <memory>
#include <string>
#include <utility>

#include <gtest/gtest.h>

#include "net/rpc/h2_client_for_test.h"
#include "net/rpc/http2/bandwidth_probes.h"
#include "net/rpc/server.h"
#include "net/rpc/service_for_test.h"

namespace quorate::rpc {
namespace {

using testing::framed;
using testing::TestHandler;
using testing::TestHttp;
using testing::Wire;

constexpr Duration kSecond = std::chrono::seconds(1);

/// Makes an HTTP/2 frame.
std::string frame(std::uint8_t type, std::uint8_t flags, std::uint32_t stream, std::string_view payload) {
  std::string bytes;
  for (const int shift : {16, 8, 0}) {
    bytes.push_back(static_cast<char>(payload.size() >> shift));
  }
  bytes.push_back(static_cast<char>(type));
  bytes.push_back(static_cast<char>(flags));
  for (const int shift : {24, 16, 8, 0}) {
    bytes.push_back(static_cast<char>(stream >> shift));
  }
  return bytes.append(payload);
}

class LimitsTest : public ::testing::Test {
 protected:
  void connect(const ServerLimits& limits = {}) {
    wire = std::make_unique<Wire>(handler, http, limits);
    wire->run();
  }
  testing::TestClient& client() { return wire->client; }
  const testing::Response& response(std::int32_t stream) { return wire->client.response(stream); }
  void expect_calm_down(std::string_view text) {
    EXPECT_FALSE(wire->is_open);
    // Expects GOAWAY with this error and text as the last frame. It reads the raw bytes, because nghttp2's client gives
    // up on responses to frames that it did not send itself.
    const std::string end = std::string("\0\0\0\x0B", 4) + std::string(text);
    EXPECT_TRUE(wire->received.ends_with(end)) << wire->received.substr(wire->received.size() - 60);
  }

  TestHandler handler;
  TestHttp http;
  std::unique_ptr<Wire> wire;
};

TEST_F(LimitsTest, MessageSize) {
  connect({.max_message_bytes = 1000});
  const auto below = client().unary("/test.Service/Echo", std::string(999, 'x'));
  const auto at = client().unary("/test.Service/Echo", std::string(1000, 'x'));
  const auto above = client().unary("/test.Service/Echo", std::string(1001, 'x'));
  wire->run();
  EXPECT_EQ(response(below).status(), "0");
  EXPECT_EQ(response(at).status(), "0");
  EXPECT_EQ(response(above).status(), "8");
  EXPECT_EQ(response(above).text(), "grpc: received message larger than max (1001 vs. 1000)");
  EXPECT_EQ(handler.gone, 1);
}

TEST_F(LimitsTest, AMessageIsRefusedByItsLengthBeforeItArrives) {
  connect();
  const auto stream = client().open("/test.Service/Echo");
  client().send_raw(stream, std::string("\0\xFF\xFF\xFF\xFF", 5));
  wire->run();
  EXPECT_EQ(response(stream).status(), "8");
  EXPECT_EQ(response(stream).text(), "grpc: received message larger than max (4294967295 vs. 2097152)");
}

TEST_F(LimitsTest, PartialMessagesOfAConnection) {
  connect({.max_buffered_bytes = 110'000, .max_message_bytes = 1'000'000});
  std::vector<std::int32_t> streams;
  for (int i = 0; i < 4; ++i) {
    streams.push_back(client().open("/test.Service/Echo"));
    client().send_raw(streams.back(), framed(std::string(500'000, 'x')).substr(0, 30'000));
    wire->run();
  }
  EXPECT_FALSE(response(streams[2]).is_closed);
  EXPECT_EQ(response(streams[3]).status(), "8");
  client().reset(streams[0]);  // frees its share of the limit
  wire->run();
  const auto next = client().open("/test.Service/Echo");
  client().send_raw(next, framed(std::string(500'000, 'x')).substr(0, 20'000));
  wire->run();
  EXPECT_FALSE(response(next).is_closed);
}

TEST_F(LimitsTest, ConcurrentStreams) {
  connect({.max_concurrent_streams = 10});
  std::vector<std::int32_t> streams;
  for (int i = 0; i < 11; ++i) {
    streams.push_back(client().unary("/test.Service/Hold", "x"));
  }
  wire->run();
  EXPECT_EQ(handler.held.size(), 10U);  // the client waits because of the server's SETTINGS
  handler.held[0]->finish(Code::ok);
  wire->run();
  EXPECT_EQ(handler.begun, 11);
}

TEST_F(LimitsTest, StreamsAboveTheLimitAreRefusedAndNotServed) {
  wire = std::make_unique<Wire>(handler, http, ServerLimits{.max_concurrent_streams = 10});
  std::vector<std::int32_t> streams;
  for (int i = 0; i < 11; ++i) {  // sent before the client has read the SETTINGS
    streams.push_back(client().unary("/test.Service/Hold", "x"));
  }
  wire->run();
  EXPECT_EQ(handler.begun, 10);
  EXPECT_EQ(response(streams[10]).error, static_cast<std::uint32_t>(NGHTTP2_REFUSED_STREAM));
  EXPECT_TRUE(wire->is_open);
}

TEST_F(LimitsTest, CallsServedAtATime) {
  connect({.max_served_calls = 10});
  std::vector<std::int32_t> streams;
  for (int i = 0; i < 13; ++i) {
    streams.push_back(client().unary("/test.Service/Hold", std::to_string(i)));
  }
  const auto echo = client().unary("/test.Service/Echo", "behind them");
  wire->run();
  EXPECT_EQ(handler.messages.size(), 10U);
  for (int i = 0; i < 30; ++i) {  // they may wait for other calls of their client, so they must not block them
    client().unary("/test.Service/Lock", "lock");
  }
  wire->run();
  EXPECT_EQ(handler.messages.size(), 40U);
  client().reset(streams[11]);  // it has not begun yet
  client().reset(streams[2]);
  wire->run();
  ASSERT_EQ(handler.messages.size(), 41U);
  EXPECT_EQ(handler.messages.back(), "10");
  for (int i = 0; i < 2; ++i) {
    std::exchange(handler.held[0], handler.held.back())->finish(Code::ok);
    handler.held.pop_back();
    wire->run();
  }
  EXPECT_EQ(handler.messages[41], "12");
  EXPECT_EQ(response(echo).messages, std::vector<std::string>{"behind them"});
}

/// The client interleaves its requests frame by frame. Bytes of waiting calls must not close the window for the calls
/// that began.
TEST_F(LimitsTest, LargeRequestsAreAllServed) {
  connect({.max_served_calls = 2, .connection_window_bytes = 200'000});
  std::vector<std::int32_t> streams;
  for (int i = 0; i < 40; ++i) {
    streams.push_back(client().unary("/test.Service/Echo", std::string(32'000, 'x')));
  }
  wire->run();
  for (const std::int32_t stream : streams) {
    EXPECT_EQ(response(stream).status(), "0");
  }
}

TEST_F(LimitsTest, ExcessWaitingRequestsAreRefused) {
  connect({.max_served_calls = 1, .max_buffered_bytes = 200'000});
  std::vector<std::int32_t> streams;
  for (int i = 0; i < 4; ++i) {
    streams.push_back(client().unary("/test.Service/Hold", std::string(40'000, 'x')));
    wire->run();
  }
  EXPECT_FALSE(response(streams[2]).is_closed);
  EXPECT_EQ(response(streams[3]).status(), "8");
  handler.held.front()->finish(Code::ok);
  wire->run();
  EXPECT_EQ(handler.messages.size(), 2U);
}

TEST_F(LimitsTest, RequestsThatWaitForOthers) {
  connect({.max_buffered_bytes = 100'000});
  std::vector<std::int32_t> locks;
  for (int i = 0; i < 3; ++i) {
    locks.push_back(client().unary("/test.Service/Lock", std::string(40'000, 'l')));
    wire->run();
  }
  EXPECT_FALSE(response(locks[1]).is_closed);
  EXPECT_EQ(response(locks[2]).status(), "8");
  client().reset(locks[0]);
  wire->run();
  const auto next = client().unary("/test.Service/Lock", std::string(40'000, 'l'));
  wire->run();
  EXPECT_FALSE(response(next).is_closed);
}

TEST_F(LimitsTest, HeadersOfAllCalls) {
  connect({.max_buffered_bytes = 14'000});
  std::vector<std::int32_t> streams;
  for (int i = 0; i < 4; ++i) {
    streams.push_back(client().unary("/test.Service/Hold", "x", {{"token", std::string(3000, 't')}}));
  }
  wire->run();
  EXPECT_EQ(handler.begun, 3);
  EXPECT_EQ(response(streams[3]).status(), "8");
  client().reset(streams[0]);
  client().unary("/test.Service/Hold", "x", {{"token", std::string(3000, 't')}});
  wire->run();
  EXPECT_EQ(handler.begun, 4);
}

TEST_F(LimitsTest, EveryHeaderOfACallCounts) {
  testing::Headers many = {{"content-type", "text/plain"}};
  for (int i = 0; i < 80; ++i) {
    many.emplace_back(std::to_string(i), "");
  }
  for (const testing::Headers& headers : {testing::Headers{{"grpc-encoding", std::string(2900, 'e')}}, many}) {
    connect({.max_buffered_bytes = 14'000});
    std::vector<std::int32_t> streams;
    for (int i = 0; i < 4; ++i) {
      streams.push_back(client().open(headers.size() == 1 ? "/test.Service/Chat" : "/page", headers));
    }
    wire->run();
    EXPECT_FALSE(response(streams[2]).is_closed);
    EXPECT_TRUE(response(streams[3]).status() == "8" || response(streams[3]).header(":status") == "503");
  }
}

TEST_F(LimitsTest, HeaderBytes) {
  connect({.max_header_bytes = 2000});
  // The bytes of the client's own headers: each field counts 32 bytes more, as in RFC 9113.
  std::size_t own = 0;
  for (const auto& [name, value] : testing::Headers{{":method", "POST"},
                                                    {":scheme", "http"},
                                                    {":path", "/test.Service/Echo"},
                                                    {":authority", "test"},
                                                    {"content-type", "application/grpc"},
                                                    {"te", "trailers"}}) {
    own += name.size() + value.size() + 32;
  }
  const std::size_t room = 2000 - own - 32 - 1;
  const auto at = client().unary("/test.Service/Echo", "x", {{"k", std::string(room, 'v')}});
  const auto above = client().unary("/test.Service/Echo", "x", {{"k", std::string(room + 1, 'v')}});
  wire->run();
  EXPECT_EQ(response(at).status(), "0");
  EXPECT_EQ(response(above).error, static_cast<std::uint32_t>(NGHTTP2_INTERNAL_ERROR));
  EXPECT_EQ(handler.begun, 1);
}

TEST_F(LimitsTest, RapidResets) {
  connect({.reset_burst = 20, .resets_per_second = 10});
  auto reset_one = [&] {
    const auto stream = client().unary("/test.Service/Hold", "x");
    wire->run();
    client().reset(stream);
    wire->run();
  };
  for (int i = 0; i < 20; ++i) {
    reset_one();
  }
  EXPECT_TRUE(wire->is_open);
  wire->now += kSecond;  // ten more
  for (int i = 0; i < 10; ++i) {
    reset_one();
  }
  EXPECT_TRUE(wire->is_open);
  reset_one();
  expect_calm_down("too_many_resets");
}

/// Since version 1.67, nghttp2 itself closes the connection if a client provokes a reset.
bool closes_at_first_stream_error() { return nghttp2_version(0x014300) != nullptr; }

TEST_F(LimitsTest, ResetsThatTheClientProvokes) {
  if (closes_at_first_stream_error()) {
    GTEST_SKIP();
  }
  connect({.reset_burst = 20, .resets_per_second = 10});
  int sent = 0;
  while (wire->is_open && sent < 30) {
    const auto stream = client().unary("/test.Service/Hold", "x");
    wire->run();
    // A stream window above 2^31-1 is a stream error, and the server resets the stream (CVE-2025-8671).
    wire->feed(frame(NGHTTP2_WINDOW_UPDATE, 0, static_cast<std::uint32_t>(stream), "\x7F\xFF\xFF\xFF"));
    ++sent;
  }
  EXPECT_EQ(sent, 21);
  wire->flush();
  expect_calm_down("too_many_resets");
}

TEST_F(LimitsTest, ControlFrames) {
  const std::string settings = frame(NGHTTP2_SETTINGS, 0, 0, {});
  const std::string priority = frame(NGHTTP2_PRIORITY, 0, 1, std::string("\0\0\0\0\x10", 5));
  for (const std::string& flood : {settings, priority}) {
    connect({.control_frames_per_second = 50});
    int sent = 0;
    while (wire->is_open && sent < 100) {
      wire->feed(flood);
      ++sent;
    }
    EXPECT_GE(sent, 49);
    EXPECT_LE(sent, 51);
    wire->flush();
    expect_calm_down("too_many_control_frames");
  }
}

TEST_F(LimitsTest, EmptyDataFrames) {
  connect({.control_frames_per_second = 50});
  const auto stream = client().open("/test.Service/Chat");
  wire->run();
  int sent = 0;
  while (wire->is_open && sent < 100) {
    wire->feed(frame(NGHTTP2_DATA, 0, static_cast<std::uint32_t>(stream), {}));
    ++sent;
  }
  EXPECT_LE(sent, 51);
  wire->flush();
  expect_calm_down("too_many_control_frames");
}

TEST_F(LimitsTest, AFloodInOneReadIsStoppedToo) {
  connect({.control_frames_per_second = 50});
  std::string flood;
  for (int i = 0; i < 5000; ++i) {
    flood += frame(NGHTTP2_SETTINGS, 0, 0, {});
  }
  wire->feed(flood);
  EXPECT_FALSE(wire->is_open);
  EXPECT_LT(wire->output.bytes.size(), 10'000U);
}

TEST_F(LimitsTest, Continuations) {
  connect();
  std::string bytes = frame(NGHTTP2_HEADERS, 0, 1, "\x83");
  for (int i = 0; i < 100; ++i) {
    bytes += frame(NGHTTP2_CONTINUATION, 0, 1, std::string(100, '\x83'));
  }
  wire->feed(bytes);
  EXPECT_FALSE(wire->is_open);
  EXPECT_EQ(handler.begun, 0);
}

TEST_F(LimitsTest, PingsTooOften) {
  connect({.keepalive_min_time = std::chrono::seconds(5)});
  client().unary("/test.Service/Hold", "x");
  wire->run();
  for (int i = 0; i < 4; ++i) {  // the first ping is free, then there are three strikes
    EXPECT_TRUE(wire->is_open) << i;
    client().ping();
    wire->run();
    wire->now += std::chrono::milliseconds(4900);
  }
  expect_calm_down("too_many_pings");
}

TEST_F(LimitsTest, PingsInTimeWithACall) {
  connect({.keepalive_min_time = std::chrono::seconds(5)});
  client().unary("/test.Service/Hold", "x");
  wire->run();
  for (int i = 0; i < 20; ++i) {
    client().ping();
    wire->run();
    wire->now += std::chrono::seconds(5);
  }
  EXPECT_TRUE(wire->is_open);
  EXPECT_EQ(client().ping_acks, 20);
}

TEST_F(LimitsTest, PingsWithoutACallAreStrikes) {
  connect({.keepalive_min_time = std::chrono::seconds(5)});
  for (int i = 0; i < 4; ++i) {
    client().ping();
    wire->run();
    wire->now += std::chrono::seconds(60);
  }
  expect_calm_down("too_many_pings");
}

TEST_F(LimitsTest, APortMayAllowPingsWithoutACall) {
  connect({.idle_keepalive_min_time = std::chrono::seconds(5)});
  for (int i = 0; i < 20; ++i) {
    client().ping();
    wire->run();
    wire->now += std::chrono::seconds(10);
  }
  EXPECT_TRUE(wire->is_open);
}

TEST_F(LimitsTest, PingsAfterResponsesAreAllowed) {
  connect({.keepalive_min_time = std::chrono::seconds(5)});
  for (int i = 0; i < 50; ++i) {  // bandwidth probes of a busy client
    client().unary("/test.Service/Echo", "x");
    wire->run();
    client().ping();
    wire->run();
  }
  EXPECT_TRUE(wire->is_open);
}

TEST_F(LimitsTest, ABandwidthProbeIsAcknowledgedAfterEnoughOutputOrTime) {
  connect();
  const auto echo = [&](std::size_t bytes) {
    client().unary("/test.Service/Echo", std::string(bytes, 'x'));
    wire->run();
    return client().ping_acks;
  };
  const auto probe = [&] {
    client().ping(BandwidthProbes::kPayload.data());
    return echo(1);
  };
  EXPECT_EQ(probe(), 1);
  EXPECT_EQ(probe(), 1) << "too soon after the first";
  for (int i = 0; i < 10; ++i) {
    EXPECT_EQ(echo(20'000), 1) << "the window is large enough for these";
  }
  EXPECT_EQ(echo(BandwidthProbes::kBacklogBytes), 2);
  EXPECT_EQ(probe(), 2);
  client().ping();
  EXPECT_EQ(echo(1), 3) << "a keepalive does not wait";
  EXPECT_EQ(probe(), 4) << "only one probe is held";
  wire->pass(kSecond);
  wire->run();
  EXPECT_EQ(client().ping_acks, 5) << "on an idle connection";
}

TEST_F(LimitsTest, ResponsesForgiveStrikes) {
  connect({.keepalive_min_time = std::chrono::seconds(5)});
  client().unary("/test.Service/Hold", "x");
  wire->run();
  for (int round = 0; round < 3; ++round) {
    for (int i = 0; i < 3; ++i) {  // two strikes
      client().ping();
      wire->run();
    }
    client().unary("/test.Service/Echo", "x");
    wire->run();
  }
  EXPECT_TRUE(wire->is_open);
}

TEST_F(LimitsTest, PingsThatOurResponsesProvokeAreNotAFlood) {
  connect({.control_frames_per_second = 50});
  for (int i = 0; i < 1000; ++i) {  // all at the same time
    client().unary("/test.Service/Echo", "x");
    wire->run();
    client().ping();
    wire->run();
  }
  EXPECT_TRUE(wire->is_open);
  int sent = 0;
  while (wire->is_open && sent < 100) {
    wire->feed(frame(NGHTTP2_SETTINGS, 0, 0, {}));
    ++sent;
  }
  EXPECT_LE(sent, 51);  // earlier responses do not allow a flood now
}

TEST_F(LimitsTest, CallsThatWaitedLongMayBeCancelled) {
  connect({.reset_burst = 20, .resets_per_second = 10});
  for (int round = 0; round < 10; ++round) {
    std::vector<std::int32_t> streams;
    for (int i = 0; i < 200; ++i) {
      streams.push_back(client().unary("/test.Service/Hold", "x"));
    }
    wire->run();
    wire->now += std::chrono::milliseconds(100);
    for (const std::int32_t stream : streams) {
      client().reset(stream);
    }
    wire->run();
  }
  EXPECT_TRUE(wire->is_open);
  EXPECT_EQ(handler.gone, 2000);
}

// For example when a program cancels the context that all of them use.
TEST_F(LimitsTest, AClientMayCancelAllItsCallsAtOnce) {
  connect();
  std::vector<std::int32_t> streams;
  for (int i = 0; i < 5000; ++i) {
    streams.push_back(client().unary("/test.Service/Hold", "x"));
  }
  wire->run();
  for (const std::int32_t stream : streams) {
    client().reset(stream);
  }
  wire->run();
  EXPECT_TRUE(wire->is_open);
}

TEST_F(LimitsTest, EachResponseAllowsOneReset) {
  connect({.reset_burst = 20, .resets_per_second = 0});
  for (int i = 0; i < 500; ++i) {
    const auto given_up = client().unary("/test.Service/Hold", "x");
    client().unary("/test.Service/Echo", "x");
    wire->run();
    client().reset(given_up);
    wire->run();
  }
  EXPECT_TRUE(wire->is_open);
}

// The process was suspended for three seconds. Each second, a client cancelled its 250 calls and tried again. All of
// that arrives at once.
TEST_F(LimitsTest, CallsCancelledDuringAStall) {
  for (const bool was_stalled : {true, false}) {
    connect({.reset_burst = 20, .resets_per_second = 10});
    wire->pass(kSecond);
    std::string bytes;
    for (int round = 0; round < 3; ++round) {
      std::vector<std::int32_t> streams;
      for (int i = 0; i < 250; ++i) {
        streams.push_back(client().unary("/test.Service/Hold", "x"));
      }
      bytes += client().take_bytes();
      for (const std::int32_t stream : streams) {
        client().reset(stream);
      }
      bytes += client().take_bytes();
    }
    wire->now += was_stalled ? 3 * kSecond : Duration::zero();
    wire->feed(bytes);
    EXPECT_EQ(wire->is_open, was_stalled);
  }
}

TEST_F(LimitsTest, EndsAreCountedByTheirReason) {
  if (closes_at_first_stream_error()) {
    GTEST_SKIP();
  }
  connect({.reset_burst = 0, .resets_per_second = 0});
  const auto stream = client().unary("/test.Service/Hold", "x");
  wire->run();
  wire->feed(frame(NGHTTP2_WINDOW_UPDATE, 0, static_cast<std::uint32_t>(stream), "\x7F\xFF\xFF\xFF"));
  wire->flush();
  EXPECT_EQ(wire->output.ends, (std::vector<std::string>{"stream FLOW_CONTROL_ERROR", "connection too_many_resets"}));
}

TEST_F(LimitsTest, FirstByte) {
  wire = std::make_unique<Wire>(handler, http);
  wire->pass({});
  wire->pass(5 * kSecond);
  EXPECT_TRUE(wire->is_open);
  wire->pass(kSecond);
  EXPECT_FALSE(wire->is_open);
}

TEST_F(LimitsTest, PrefaceDrip) {
  wire = std::make_unique<Wire>(handler, http);
  const std::string bytes = client().take_bytes();
  std::size_t sent = 0;
  while (wire->is_open && sent < 30) {
    wire->feed(bytes.substr(sent++, 1));
    wire->pass(kSecond);
  }
  EXPECT_EQ(sent, 11U);
}

TEST_F(LimitsTest, SettingsMissing) {
  wire = std::make_unique<Wire>(handler, http);
  wire->feed("PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n");
  wire->pass(10 * kSecond);
  EXPECT_TRUE(wire->is_open);
  wire->pass(kSecond);
  EXPECT_FALSE(wire->is_open);
}

TEST_F(LimitsTest, HeaderBlockDrip) {
  connect();
  client().unary("/test.Service/Echo", "x");
  const std::string bytes = client().take_bytes();
  wire->feed(bytes.substr(0, 20));
  wire->pass(10 * kSecond);
  EXPECT_TRUE(wire->is_open);
  wire->pass(kSecond);
  EXPECT_FALSE(wire->is_open);
}

TEST_F(LimitsTest, MessageDrip) {
  connect();
  const auto unary = client().open("/test.Service/Echo");
  const auto chat = client().open("/test.Service/Chat");
  client().send_raw(chat, framed("hello").substr(0, 7));
  const auto idle = client().open("/test.Service/Chat");
  wire->run();
  wire->pass(30 * kSecond);
  wire->run();
  EXPECT_FALSE(response(unary).is_closed);
  wire->pass(kSecond);
  wire->run();
  EXPECT_EQ(response(unary).status(), "4");
  EXPECT_EQ(response(chat).status(), "4");
  EXPECT_FALSE(response(idle).is_closed);  // a stream may be silent
  EXPECT_TRUE(wire->is_open);
}

TEST_F(LimitsTest, AMessageHasItsTimeFromItsFirstByte) {
  connect();
  const auto chat = client().open("/test.Service/Chat");
  wire->run();
  wire->pass(25 * kSecond);
  client().send_raw(chat, framed("hello").substr(0, 7));
  wire->run();
  wire->pass(30 * kSecond);
  wire->run();
  EXPECT_FALSE(response(chat).is_closed);
  wire->pass(kSecond);
  wire->run();
  EXPECT_EQ(response(chat).status(), "4");
}

TEST_F(LimitsTest, AClientThatDoesNotRead) {
  connect({.max_unsent_bytes = 100'000});
  client().unary("/test.Service/Hold", "1");
  client().unary("/test.Service/Hold", "2");
  wire->run();
  wire->output.holds_back = true;
  const Buffer big = Buffer::copy_of(std::string(200'000, 'b'));
  Call& call = *handler.held[0];
  std::erase(handler.held, &call);
  call.send({&big, 1});
  call.finish(Code::ok);
  wire->flush();
  // New calls do not begin, and a client that reads nothing is disconnected.
  const auto waiting = client().unary("/test.Service/Echo", "3");
  wire->feed(client().take_bytes());
  EXPECT_EQ(handler.begun, 2);
  wire->pass(kSecond);
  wire->pass(60 * kSecond);
  EXPECT_TRUE(wire->is_open);
  wire->pass(kSecond);
  EXPECT_FALSE(wire->is_open);
  EXPECT_EQ(handler.begun, 2);
  client().receive(wire->output.bytes);
  EXPECT_FALSE(response(waiting).is_closed);
}

TEST_F(LimitsTest, ACallBeginsWhenTheResponsesBeforeItAreRead) {
  connect({.max_unsent_bytes = 100'000});
  client().unary("/test.Service/Hold", "1");
  wire->run();
  wire->output.holds_back = true;
  const Buffer big = Buffer::copy_of(std::string(200'000, 'b'));
  handler.held[0]->send({&big, 1});
  handler.held[0]->finish(Code::ok);
  wire->flush();
  const auto small = client().unary("/test.Service/Echo", "2");
  const auto given_up = client().unary("/test.Service/Echo", "3");
  wire->feed(client().take_bytes());
  client().reset(given_up);
  wire->feed(client().take_bytes());
  EXPECT_EQ(handler.begun, 1);
  wire->output.holds_back = false;
  wire->flush();
  wire->run();
  EXPECT_EQ(handler.begun, 2);
  EXPECT_EQ(response(small).messages, std::vector<std::string>{"2"});
}

// Each message of 6 bytes has a response of 10 bytes.
TEST_F(LimitsTest, AStreamWhoseResponsesAreNotReadIsHeldBack) {
  connect();
  const auto chat = client().open("/test.Service/Chat");
  wire->run();
  wire->output.holds_back = true;
  constexpr std::size_t kMessages = 170'000;
  std::string bytes;
  for (std::size_t i = 0; i < kMessages; ++i) {
    bytes += framed("x");
  }
  client().send_raw(chat, bytes);
  client().half_close(chat);
  wire->feed(client().take_bytes());
  wire->flush();
  EXPECT_LE(handler.messages.size(), kMaxUnreadBytes / 10 + 1);
  EXPECT_EQ(handler.half_closed, 0);
  wire->output.holds_back = false;
  wire->flush();
  wire->run();
  EXPECT_EQ(response(chat).messages.size(), kMessages);
  EXPECT_EQ(response(chat).status(), "0");
}

TEST_F(LimitsTest, ManyStreamsTogetherAreHeldBackToo) {
  connect({.max_unsent_bytes = 100'000});
  std::vector<std::int32_t> streams;
  for (int i = 0; i < 20; ++i) {
    streams.push_back(client().open("/test.Service/Chat"));
  }
  wire->run();
  wire->output.holds_back = true;
  std::string bytes;
  for (int i = 0; i < 2000; ++i) {
    bytes += framed("x");
  }
  for (const std::int32_t stream : streams) {
    client().send_raw(stream, bytes);
  }
  wire->feed(client().take_bytes());
  EXPECT_LE(handler.messages.size(), 100'000U / 10 + 1 + streams.size());
  wire->output.holds_back = false;
  wire->flush();
  wire->run();
  for (const std::int32_t stream : streams) {
    EXPECT_EQ(response(stream).messages.size(), 2000U);
  }
}

/// Streams whose producers wait while the connection is full.
class FullConnectionTest : public LimitsTest {
 protected:
  void open_streams(int count, std::size_t max_unsent_bytes) {
    connect({.max_unsent_bytes = max_unsent_bytes});
    for (int i = 0; i < count; ++i) {
      client().open("/test.Service/Chat");
    }
    wire->run();
  }
  void stop_reading() { client().reads_data = false; }
  void read_again() {
    client().reads_data = true;
    nghttp2_session_set_local_window_size(client().session(), NGHTTP2_FLAG_NONE, 0, 10'000'000);
  }
};

TEST_F(FullConnectionTest, WaitingCallsCostNothingUntilThereIsRoom) {
  open_streams(1000, 1'000'000);
  stop_reading();
  const Buffer chunk = Buffer::copy_of(std::string(2000, 'c'));
  for (Call* call : handler.streams) {
    call->send({&chunk, 1});
  }
  wire->run();
  int waiting = 0;
  for (const Call* call : handler.streams) {
    waiting += call->unsent_bytes() > kResumeBelowBytes ? 1 : 0;
  }
  EXPECT_GT(waiting, 900);
  wire->output.looks = 0;
  client().ping();
  wire->run();
  EXPECT_LT(wire->output.looks, 50U);
  EXPECT_EQ(handler.writable, 0);
  read_again();
  wire->run();
  EXPECT_EQ(handler.writable, waiting);
  EXPECT_GE(wire->output.later_flushes, 3);  // not all in one loop iteration
}

TEST_F(FullConnectionTest, OnlyResponsesThatEndMayPass) {
  open_streams(2, 100'000);
  client().unary("/test.Service/Hold", "x");
  client().unary("/test.Service/Lock", "x");
  wire->run();
  stop_reading();
  const Buffer large = Buffer::copy_of(std::string(300'000, 'c'));
  handler.streams[0]->send({&large, 1});
  wire->run();
  EXPECT_GT(handler.streams[1]->unsent_bytes(), kResumeBelowBytes);
  for (const Call* call : handler.held) {
    EXPECT_EQ(call->unsent_bytes(), 0U);
  }
  client().send(1, "renewal");
  client().send(3, "renewal");
  wire->run();
  EXPECT_EQ(handler.messages.back(), "renewal") << "a stream without unread answers may ask";
  EXPECT_EQ(handler.messages.size(), 3U);
  read_again();
  nghttp2_session_set_local_window_size(client().session(), NGHTTP2_FLAG_NONE, 1, 10'000'000);
  wire->run();
  EXPECT_EQ(handler.messages.size(), 4U);
  EXPECT_GE(handler.writable, 1);
}

// Like lease renewals, which all use one stream.
TEST_F(FullConnectionTest, AStreamGoesOnWhenItsOwnResponsesAreRead) {
  open_streams(2, 100'000);
  stop_reading();
  const Buffer large = Buffer::copy_of(std::string(300'000, 'c'));
  handler.streams[0]->send({&large, 1});
  wire->run();
  const Buffer renewal = Buffer::copy_of("renewed");
  handler.streams[1]->send({&renewal, 1});
  wire->run();
  const std::size_t before = handler.messages.size();
  client().send(3, "renewal");
  wire->run();
  EXPECT_EQ(handler.messages.size(), before);
  nghttp2_session_set_local_window_size(client().session(), NGHTTP2_FLAG_NONE, 0, 10'000'000);
  wire->run();
  EXPECT_EQ(handler.messages.size(), before + 1);
}

/// The connection fills up repeatedly, and the socket is slow at times.
TEST_F(FullConnectionTest, EveryCallThatWaitsContinues) {
  static constexpr int kMessages = 20;
  struct Producers : TestHandler {
    void on_call(Call& call) override { produce(call); }
    void on_writable(Call& call) override { produce(call); }
    void produce(Call& call) {
      const Buffer chunk = Buffer::copy_of(std::string(5000, 'c'));
      while (sent[&call] < kMessages && call.unsent_bytes() <= kResumeBelowBytes) {
        call.send({&chunk, 1});
        ++sent[&call];
      }
    }
    std::map<Call*, int> sent;
  } producers;
  wire = std::make_unique<Wire>(producers, http, ServerLimits{.max_unsent_bytes = 200'000});
  std::vector<std::int32_t> streams;
  for (int i = 0; i < 300; ++i) {
    streams.push_back(client().open("/test.Service/Chat"));
  }
  for (int i = 0; i < 100; ++i) {
    wire->output.holds_back = i % 2 == 0;
    wire->flush();
    wire->run();
  }
  for (const std::int32_t stream : streams) {
    EXPECT_EQ(response(stream).messages.size(), static_cast<std::size_t>(kMessages)) << stream;
  }
  wire.reset();
}

TEST_F(LimitsTest, AResponseThatIsNotReadIsAbandoned) {
  connect();
  client().reads_data = false;
  const auto stream = client().unary("/test.Service/Echo", std::string(100'000, 'e'));
  wire->run();
  wire->pass(60 * kSecond);
  wire->run();
  EXPECT_FALSE(response(stream).is_closed);
  wire->pass(kSecond);
  wire->run();
  EXPECT_TRUE(response(stream).is_closed);
  EXPECT_EQ(response(stream).error, static_cast<std::uint32_t>(NGHTTP2_CANCEL));
}

TEST_F(LimitsTest, ASilentClientIsPingedAndThenDisconnected) {
  connect();
  wire->pass(std::chrono::hours(2));
  wire->pass(kSecond);
  EXPECT_TRUE(wire->is_open);
  wire->output.holds_back = true;  // the PING does not arrive
  wire->pass(20 * kSecond);
  EXPECT_TRUE(wire->is_open);
  wire->pass(kSecond);
  EXPECT_FALSE(wire->is_open);
}

TEST_F(LimitsTest, AnIdleClientThatRespondsToPingsStays) {
  connect();
  for (int i = 0; i < 5; ++i) {
    wire->pass(std::chrono::hours(3));
    wire->run();
    wire->pass(kSecond);
  }
  EXPECT_TRUE(wire->is_open);
}

TEST_F(LimitsTest, GarbageAfterThePrefaceEndsTheConnection) {
  wire = std::make_unique<Wire>(handler, http);
  wire->feed("PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n" + std::string(1000, '\xFF'));
  EXPECT_FALSE(wire->is_open);
}

}  // namespace
}  // namespace quorate::rpc
