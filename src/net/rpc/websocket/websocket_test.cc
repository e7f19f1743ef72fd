// Tests WebSockets on a connection: the handshake, arbitrarily split frames, and the limits on hostile clients.

#include "net/rpc/websocket/websocket.h"

#include <string>
#include <vector>

#include <gtest/gtest.h>

#include "net/rpc/client_memory.h"
#include "net/rpc/connection/sniffing_connection.h"
#include "net/rpc/h2_client_for_test.h"
#include "net/rpc/service_for_test.h"
#include "simulator/fakes/loop.h"

namespace quorate::rpc {
namespace {

class WebSocketTest : public ::testing::Test, public HttpHandler, public HttpProducer {
 protected:
  static constexpr std::size_t kLimit = 70'000;
  // The key is the example of RFC 6455.
  const std::string handshake =
      "GET / HTTP/1.1\r\nHost: a\r\nUpgrade: WebSocket\r\nConnection: keep-alive, Upgrade\r\n"
      "Sec-WebSocket-Key: dGhlIHNhbXBsZSBub25jZQ==\r\nSec-WebSocket-Version: 13\r\n\r\n";

  void on_request(HttpRequest request, std::shared_ptr<HttpResponder> responder) override {
    ASSERT_TRUE(is_websocket_upgrade(request));
    socket = WebSocket::accept(request, responder, {});
    if (socket != nullptr) {
      socket->set_producer(this);
      socket->set_reader([this] { take_all(); });
    }
  }
  void on_client_gone() override { ++gone; }
  void take_all() {
    for (std::optional<std::string> next; takes && (next = socket->take_message());) {
      messages.push_back(*next);
    }
  }

  std::string connect(const std::string& first_bytes) {
    connection = make_connection({.max_http_body_bytes = kLimit}, handler, *this, output);
    return send(first_bytes);
  }
  /// Returns what the server has written.
  std::string send(std::string_view bytes) {
    is_open = connection->receive(Buffer::copy_of(bytes), {});
    is_open = connection->flush() && is_open;
    return output.holds_back ? "" : std::exchange(output.bytes, {});
  }
  static std::string masked(Opcode opcode, std::string content, bool is_last = true) {
    const std::string mask = "\x01\x80\x7F\xFF";
    for (std::size_t i = 0; i < content.size(); ++i) {
      content[i] = static_cast<char>(content[i] ^ mask[i % 4]);
    }
    std::string frame = websocket_frame(opcode, content, is_last);
    frame[1] = static_cast<char>(frame[1] | 0x80);
    return frame.insert(frame.size() - content.size(), mask);
  }

  struct Socket : testing::TestOutput {
    void set_reading(bool now_reads) override { reads = now_reads; }
    ClientMemory* memory() const override { return accounts; }
    bool reserve(std::size_t size) override {
      reservations.push_back(size);
      return grants_reservations;
    }
    bool reads = true;
    ClientMemory* accounts = nullptr;
    bool grants_reservations = true;
    std::vector<std::size_t> reservations;  ///< those that were asked for
  };
  fakes::TestLoop loop;
  ClientMemory memory{64U << 20, loop, loop, {}};
  testing::TestHandler handler;
  Socket output;
  std::shared_ptr<WebSocket> socket;
  std::vector<std::string> messages;
  bool takes = true;
  bool is_open = true;
  int gone = 0;
  std::unique_ptr<Connection> connection;
};

TEST_F(WebSocketTest, AMessageMayComeWithTheHandshake) {
  EXPECT_EQ(connect(handshake + masked(Opcode::text, "early")),
            "HTTP/1.1 101 Switching Protocols\r\nUpgrade: websocket\r\nConnection: Upgrade\r\n"
            "Sec-WebSocket-Accept: s3pPLMBiTxaQ9kYGzzhZRbK+xOo=\r\n\r\n");
  EXPECT_EQ(messages, std::vector<std::string>{"early"});
  connection.reset();
  EXPECT_EQ(gone, 1);
  socket->respond({.body = "nobody reads this"});
}

TEST_F(WebSocketTest, AMessageCountsUntilTheHandlerAsksForTheNext) {
  takes = false;
  connect(handshake + masked(Opcode::text, std::string(kLimit, 'x')));
  send(masked(Opcode::ping, ""));  // drops the parsed input
  ASSERT_TRUE(socket->take_message().has_value());
  EXPECT_GE(connection->memory_use().kept, kLimit);
  EXPECT_LT(connection->memory_use().incomplete, kLimit);
  ASSERT_FALSE(socket->take_message().has_value());
  EXPECT_LT(connection->memory_use().kept, kLimit);
}

TEST_F(WebSocketTest, ALargeMessageWaitsForItsMemory) {
  constexpr std::size_t kSize = 60'000;
  const std::string frame = masked(Opcode::text, std::string(kSize, 'x'));
  output.accounts = &memory;
  output.grants_reservations = false;
  connect(handshake + frame.substr(0, 1000));
  EXPECT_TRUE(output.reads && output.reservations.empty()) << "a few bytes block nobody";

  send(frame.substr(1000, 19'000));
  EXPECT_EQ(output.reservations, std::vector{kSize});
  EXPECT_FALSE(output.reads);
  EXPECT_EQ(connection->memory_use().incomplete, 0U) << "the client waits for the server";
  EXPECT_TRUE(connection->check_timeouts({}) && connection->check_timeouts(Instant{} + std::chrono::hours(1)));

  connection->on_reserved();
  EXPECT_TRUE(output.reads);
  EXPECT_EQ(connection->memory_use().reserved, kSize);
  EXPECT_GE(connection->memory_use().incomplete, kSize);
  send(frame.substr(20'000));
  EXPECT_EQ(messages, std::vector{std::string(kSize, 'x')});
  EXPECT_EQ(connection->memory_use().reserved, 0U);
}

TEST_F(WebSocketTest, EachMessageInFragmentsReservesTheLimit) {
  output.accounts = &memory;
  connect(handshake);
  const std::string first = masked(Opcode::text, std::string(20'000, 'x'), false);
  const std::string last = masked(Opcode::continuation, "x");
  send(first);
  EXPECT_EQ(connection->memory_use().reserved, kLimit);
  send(last + first);
  EXPECT_EQ(output.reservations, (std::vector{kLimit, kLimit}));
  send(last);
  EXPECT_EQ(messages.size(), 2U);
  EXPECT_EQ(connection->memory_use().reserved, 0U);
}

TEST_F(WebSocketTest, OtherVersionsAreRefused) {
  EXPECT_TRUE(connect(std::string(handshake).replace(handshake.find(": 13"), 4, ": 8")).starts_with("HTTP/1.1 400"));
}

TEST_F(WebSocketTest, FramesMayComeByteByByteWithPingsBetweenThem) {
  connect(handshake);
  const std::string large(kLimit - 200, 'x');
  std::string responses;
  for (const char byte : masked(Opcode::text, std::string(200, 'a'), false) + masked(Opcode::ping, "hi") +
                             masked(Opcode::pong, "") + masked(Opcode::continuation, large) +
                             masked(Opcode::binary, "")) {
    responses += send({&byte, 1});
  }
  EXPECT_EQ(messages, (std::vector<std::string>{std::string(200, 'a') + large, ""}));
  EXPECT_EQ(responses, "\x8A\x02hi");
  EXPECT_EQ(send(masked(Opcode::close, "")), "\x88\x02\x03\xE8");
  EXPECT_FALSE(is_open);
  EXPECT_EQ(gone, 1);
}

TEST_F(WebSocketTest, EachLineOfTheResponseIsAMessage) {
  connect(handshake);
  socket->begin({.body = "one\ntwo\nth"});
  socket->add("ree");
  socket->end();
  EXPECT_FALSE(connection->flush());
  EXPECT_EQ(output.bytes, std::string("\x81\x03one\x81\x03two\x01\x02th\x00\x03ree\x80\x00\x88\x02\x03\xE8", 25));
  EXPECT_EQ(gone, 0);
}

TEST_F(WebSocketTest, BadFramesCloseTheConnection) {
  const std::string begun = masked(Opcode::text, "a", false);
  for (const std::string& bytes :
       {websocket_frame(Opcode::text, "no mask"), masked(Opcode::continuation, "a"), begun + begun,
        masked(Opcode::ping, "", false), masked(Opcode::ping, std::string(126, 'x')), masked(Opcode{3}, ""),
        masked(Opcode{11}, ""), masked(Opcode{0x41}, "compressed")}) {
    connect(handshake);
    EXPECT_EQ(send(bytes).substr(2, 2), "\x03\xEA");  // 1002
    EXPECT_FALSE(is_open);
  }
  for (const std::string& bytes :
       {masked(Opcode::text, std::string(kLimit + 1, 'x')).substr(0, 14),
        begun + masked(Opcode::continuation, std::string(kLimit, 'x')), begun + "\x80" + std::string(13, '\xFF')}) {
    connect(handshake);
    EXPECT_EQ(send(bytes).substr(2), "\x03\xF1" + std::string("a message may have 70000 bytes"));  // 1009
  }
  EXPECT_TRUE(messages.empty());
  EXPECT_EQ(gone, 11);
}

TEST_F(WebSocketTest, TheClientWaitsWhileTheHandlerTakesNothing) {
  takes = false;
  connect(handshake);
  std::size_t sent = 0;
  for (; output.reads && sent < 1000; ++sent) {
    send(masked(Opcode::text, std::string(1000, 'x')));
  }
  EXPECT_LT(sent, 100U);
  takes = true;
  take_all();
  EXPECT_EQ(messages.size(), sent);
  EXPECT_TRUE(output.reads);
}

TEST_F(WebSocketTest, PingsWaitWhileTheClientReadsNothing) {
  connect(handshake);
  output.holds_back = true;
  for (int i = 0; output.reads && i < 100'000; ++i) {
    send(masked(Opcode::ping, std::string(125, 'x')));
  }
  EXPECT_LT(output.bytes.size(), kMaxUnreadBytes + 1000);
  EXPECT_FALSE(output.reads);
  output.bytes.clear();
  connection->on_drained();
  EXPECT_TRUE(output.reads);
}

TEST_F(WebSocketTest, OnlyAnIncompleteMessageTimesOut) {
  connect(handshake);
  const Instant later = Instant{} + std::chrono::hours(1);
  EXPECT_TRUE(connection->check_timeouts({}) && connection->check_timeouts(later));
  send(masked(Opcode::text, "a", false));
  EXPECT_TRUE(connection->check_timeouts(later));
  send(masked(Opcode::ping, ""));
  EXPECT_FALSE(connection->check_timeouts(later + std::chrono::seconds(31)));
}

TEST_F(WebSocketTest, AnUnusedSocketDoesNotDelayTheServersEnd) {
  connect(handshake);
  connection->shut_down();
  EXPECT_FALSE(connection->flush());
  EXPECT_EQ(output.bytes, "\x88\x02\x03\xE9");
  EXPECT_EQ(gone, 1);
}

}  // namespace
}  // namespace quorate::rpc
