#include "net/rpc/http2/framing.h"

#include <string>
#include <utility>
#include <vector>

#include <gtest/gtest.h>

#include "net/rpc/h2_client_for_test.h"

namespace quorate::rpc {
namespace {

using namespace std::chrono_literals;

/// Framing without the other parts of a connection. Its streams have no calls.
class FramingTest : public ::testing::Test {
 protected:
  static Framing& framing_of(void* test) { return static_cast<FramingTest*>(test)->framing; }
  nghttp2_session* make_session() {
    nghttp2_session_callbacks* callbacks = nullptr;
    nghttp2_session_callbacks_new(&callbacks);
    nghttp2_session_callbacks_set_on_begin_frame_callback(callbacks, [](auto*, auto* head, void* test) {
      framing_of(test).begin_frame(head->type);
      return 0;
    });
    nghttp2_session_callbacks_set_on_begin_headers_callback(callbacks, [](auto*, auto*, void* test) {
      framing_of(test).begin_headers();
      return 0;
    });
    nghttp2_session_callbacks_set_on_frame_recv_callback(callbacks, [](auto*, auto* received, void* test) {
      framing_of(test).frame_received(*received, {}, /*has_calls=*/true);
      return 0;
    });
    nghttp2_session_callbacks_set_on_frame_send_callback(callbacks, [](auto*, auto* sent, void* test) {
      framing_of(test).frame_sent(*sent, {});
      return 0;
    });
    nghttp2_option* options = nullptr;
    nghttp2_option_new(&options);
    nghttp2_option_set_no_auto_ping_ack(options, 1);
    nghttp2_session* session = nullptr;
    nghttp2_session_server_new2(&session, callbacks, this, options);
    nghttp2_option_del(options);
    nghttp2_session_callbacks_del(callbacks);
    return session;
  }

  /// False if the connection is over.
  bool to_server() { return framing.receive(client.take_bytes(), now); }
  /// Returns the number of bytes.
  std::size_t to_client() {
    std::size_t size = 0;
    for (ByteView bytes; !(bytes = framing.next_bytes()).empty(); size += bytes.size()) {
      client.receive(bytes);
    }
    return size;
  }
  void shake_hands() {
    EXPECT_TRUE(to_server());
    to_client();
    EXPECT_TRUE(to_server());
  }
  std::string_view check_after(Duration time) { return framing.check_timeouts(now += time); }

  const ServerLimits limits{
      .reset_burst = 5, .resets_per_second = 1, .control_frames_per_second = 10, .keepalive_interval = 60s};
  Instant now;
  testing::TestOutput output;
  testing::TestClient client;
  Framing framing{make_session(), limits, output, now};
};

TEST_F(FramingTest, AnnouncesItsLimits) {
  shake_hands();
  const auto setting = [this](nghttp2_settings_id id) {
    return nghttp2_session_get_remote_settings(client.session(), id);
  };
  EXPECT_EQ(setting(NGHTTP2_SETTINGS_MAX_CONCURRENT_STREAMS), limits.max_concurrent_streams);
  EXPECT_EQ(setting(NGHTTP2_SETTINGS_INITIAL_WINDOW_SIZE), limits.stream_window_bytes);
  EXPECT_EQ(setting(NGHTTP2_SETTINGS_MAX_HEADER_LIST_SIZE), limits.max_header_bytes);
  EXPECT_EQ(nghttp2_session_get_remote_window_size(client.session()), std::int64_t{limits.connection_window_bytes});
}

TEST_F(FramingTest, HoldsTheHandshakeOnlyUntilTheFirstRequest) {
  EXPECT_FALSE(framing.is_handshake_held());
  framing.hold_handshake(true);
  EXPECT_TRUE(to_server() && framing.is_handshake_held());
  client.open("/a");
  EXPECT_TRUE(to_server());
  EXPECT_FALSE(framing.is_handshake_held());
}

TEST_F(FramingTest, CannotHoldAHandshakeThatWasSent) {
  shake_hands();
  framing.hold_handshake(true);
  EXPECT_FALSE(framing.is_handshake_held());
}

TEST_F(FramingTest, RequestsNoFlushWhileItsOwnerCallsIt) {
  client.ping();
  shake_hands();
  EXPECT_EQ(client.ping_acks, 1);
  framing.set_flushing(true);
  framing.request_flush();
  framing.set_flushing(false);
  EXPECT_FALSE(output.flush_requested);
  framing.request_flush();
  EXPECT_TRUE(output.flush_requested);
}

TEST_F(FramingTest, TheFinalGoawayIncludesTheStreamsThatWereInFlight) {
  shake_hands();
  const std::int32_t in_flight = client.open("/a");
  const std::string request = client.take_bytes();
  framing.shut_down();
  to_client();
  EXPECT_TRUE(client.has_goaway && framing.is_draining());
  EXPECT_TRUE(framing.receive(request, now));
  EXPECT_FALSE(framing.is_after_goaway(in_flight + 2));
  EXPECT_TRUE(to_server());  // the acknowledgement of the PING
  EXPECT_FALSE(framing.is_after_goaway(in_flight));
  EXPECT_TRUE(framing.is_after_goaway(in_flight + 2));
}

TEST_F(FramingTest, DrainsWithoutTheClientsHelpButOnlyAfterTheLastCall) {
  shake_hands();
  framing.shut_down();
  EXPECT_EQ(check_after(1s), "");
  framing.check_drain(false);
  EXPECT_FALSE(framing.is_after_goaway(1));
  EXPECT_EQ(check_after(1ms), "");
  framing.check_drain(true);
  EXPECT_TRUE(framing.is_after_goaway(1));
  framing.check_drain(true);
  EXPECT_FALSE(framing.is_over());
  framing.check_drain(false);
  EXPECT_TRUE(framing.is_over());
  framing.shut_down();
  EXPECT_FALSE(framing.is_draining()) << "the phase only advances";
  EXPECT_FALSE(to_server());
}

TEST_F(FramingTest, AnOpenConnectionDoesNotDrain) {
  shake_hands();
  EXPECT_EQ(check_after(2s), "");
  framing.check_drain(false);
  EXPECT_FALSE(framing.is_after_goaway(1) || framing.is_over());
}

TEST_F(FramingTest, GarbageBreaksItForGood) {
  EXPECT_FALSE(framing.receive(std::string(100, 'x'), now));
  EXPECT_TRUE(framing.is_broken());
  EXPECT_EQ(output.ends.size(), 1U);
  framing.shut_down();
  framing.request_flush();
  EXPECT_TRUE(framing.is_broken());
  EXPECT_FALSE(output.flush_requested);
}

TEST_F(FramingTest, ThePrefaceHasATimeLimit) {
  EXPECT_EQ(check_after(limits.header_timeout), "");
  EXPECT_EQ(check_after(1ms), "headers_timeout");
}

TEST_F(FramingTest, OnlyAnIncompleteHeaderBlockHasATimeLimit) {
  shake_hands();
  client.open("/a");
  EXPECT_TRUE(to_server());
  EXPECT_EQ(check_after(2 * limits.header_timeout), "");
  client.open("/b");
  const std::string headers = client.take_bytes();
  EXPECT_TRUE(framing.receive(headers.substr(0, headers.size() - 1), now));
  EXPECT_EQ(check_after(limits.header_timeout), "");
  EXPECT_EQ(check_after(1ms), "headers_timeout");
}

TEST_F(FramingTest, ASilentClientIsPingedAndMustRespond) {
  shake_hands();
  for (const bool responds : {true, false}) {
    EXPECT_EQ(check_after(limits.keepalive_interval), "");
    EXPECT_EQ(to_client(), 0U);
    EXPECT_EQ(check_after(1ms), "");
    EXPECT_GT(to_client(), 0U);
    EXPECT_EQ(check_after(limits.keepalive_timeout), "");
    EXPECT_TRUE(!responds || to_server());
    EXPECT_FALSE(framing.is_after_goaway(1));
  }
  EXPECT_EQ(check_after(1ms), "keepalive_timeout");
}

TEST_F(FramingTest, ABandwidthProbeWaitsUntilItIsDue) {
  shake_hands();
  for (const std::size_t queued_bytes : {std::size_t{0}, BandwidthProbes::kBacklogBytes}) {
    const int before = client.ping_acks;
    client.ping(BandwidthProbes::kPayload.data());
    EXPECT_TRUE(to_server());
    to_client();
    EXPECT_EQ(client.ping_acks, before);
    framing.acknowledge_due_probe(queued_bytes);
    framing.acknowledge_due_probe(queued_bytes);
    to_client();
    EXPECT_EQ(client.ping_acks, before + 1);
  }
}

TEST_F(FramingTest, AFloodOfPingsEndsItWithTheFirstReason) {
  shake_hands();
  for (int i = 0; i < 30; ++i) {
    client.ping();
  }
  EXPECT_FALSE(to_server());
  to_client();
  EXPECT_EQ(client.goaway_error, NGHTTP2_ENHANCE_YOUR_CALM);
  EXPECT_EQ(output.ends, std::vector<std::string>{"connection too_many_pings"});
}

TEST_F(FramingTest, PriorityFramesCountAsControlFrames) {
  shake_hands();
  const std::string priority("\0\0\5\2\0\0\0\0\1\0\0\0\0\0", 14);
  std::uint32_t accepted = 0;
  while (accepted < 100 && framing.receive(priority, now)) {
    ++accepted;
  }
  EXPECT_EQ(accepted, limits.control_frames_per_second - 1) << "the first SETTINGS counts too";
}

TEST_F(FramingTest, OnlyResetsForAnErrorCountAgainstTheClient) {
  shake_hands();
  const auto reset_streams = [this](std::uint32_t count, std::uint32_t error) {
    for (; count > 0; --count) {
      const std::int32_t stream = client.open("/a");
      EXPECT_TRUE(to_server());
      framing.reset(stream, error);
      to_client();
    }
  };
  reset_streams(20, NGHTTP2_NO_ERROR);
  reset_streams(limits.reset_burst + 1, NGHTTP2_REFUSED_STREAM);
  reset_streams(limits.reset_burst, NGHTTP2_PROTOCOL_ERROR);
  EXPECT_FALSE(client.has_goaway);
  reset_streams(1, NGHTTP2_PROTOCOL_ERROR);
  EXPECT_EQ(client.goaway_text, "too_many_resets");
}

}  // namespace
}  // namespace quorate::rpc
