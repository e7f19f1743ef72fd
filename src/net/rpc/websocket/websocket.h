#pragma once
// A WebSocket (RFC 6455) that stands for one HTTP request and its answer, as in etcd's gateway. The client's messages
// take the place of the request's body. Each line of the answer is a text message, and the end of the answer closes the
// connection.
//
// Invariants:
//   1. At most one message waits for the handler. It has at most ServerLimits::max_http_body_bytes. If many bytes wait
//      after it, the connection is not read.
//   2. While the client leaves kMaxUnreadBytes unread, none of its frames are processed, not even a ping.
//   3. A line that is added in one piece is sent in one frame: some clients cannot join frames.
// Shared by its connection and the handler; on the loop.

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>

#include "net/rpc/server.h"
#include "net/rpc/websocket/frames.h"

namespace quorate::rpc {

class WebSocket;

/// The responder of a request over HTTP/1.1, whose connection can change its protocol.
class Upgradable : public HttpResponder {
 public:
  /// Sends the head with status 101. From now on add() sends its bytes as they are, end() closes the connection, and
  /// `socket` receives the client's bytes.
  virtual void upgrade(const HttpResponse& head, std::shared_ptr<WebSocket> socket) = 0;
  /// See Output::set_reading().
  virtual void set_reading(bool reads) = 0;
  [[nodiscard]] virtual ServerLimits limits() const = 0;
};

[[nodiscard]] bool is_websocket_upgrade(const HttpRequest& request);

class WebSocket final : public HttpResponder, private HttpProducer {
 public:
  /// Answers a request that asks for a WebSocket. Null if it was refused. `protocol`: the chosen subprotocol, if any.
  [[nodiscard]] static std::shared_ptr<WebSocket> accept(const HttpRequest& request,
                                                         const std::shared_ptr<HttpResponder>& responder,
                                                         std::string_view protocol);
  explicit WebSocket(std::shared_ptr<Upgradable> connection);

  // ---- for the handler
  /// `on_readable` is called when a message has come while none waited. Nothing is read before the first call of this.
  void set_reader(std::function<void()> on_readable) { on_readable_ = std::move(on_readable); }
  /// The next message, if it is complete. The producer may get on_client_gone() during this call.
  [[nodiscard]] std::optional<std::string> take_message();
  /// The handler needs no further messages. Pings are still answered.
  void drop_messages();

  // ---- HttpResponder. Status and headers are not sent.
  void respond(HttpResponse response) override;
  void set_producer(HttpProducer* producer) override { producer_ = producer; }
  void begin(HttpResponse head) override { add(std::move(head.body)); }
  void add(std::string chunk) override;
  void end() override;
  void abort() override { close(Closure::internal_error, {}); }
  [[nodiscard]] std::size_t unsent_bytes() const override { return connection_->unsent_bytes(); }

  // ---- for the connection
  void receive(std::string_view bytes);
  /// False if a message stays incomplete for too long.
  [[nodiscard]] bool check_timeouts(Instant now);
  /// The server stops. If the handler has got a message, it ends the answer itself.
  void shut_down();
  [[nodiscard]] std::size_t held_bytes() const {
    return input_.size() + reader_.held_bytes() + (message_ ? message_->size() : 0);
  }

 private:
  enum class Closure : std::uint16_t {
    normal = 1000,
    going_away = 1001,
    protocol_error = 1002,
    too_large = 1009,
    internal_error = 1011,
  };

  // ---- HttpProducer
  void on_client_gone() override;
  void on_writable() override;

  /// Reads frames until a message waits.
  void read_frames();
  void read_and_notify();
  void close(Closure code, std::string_view reason);
  /// Closes before the handler has ended its answer.
  void abort_with(Closure code, std::string_view reason);

  const std::shared_ptr<Upgradable> connection_;
  const ServerLimits limits_;
  FrameReader reader_;
  HttpProducer* producer_ = nullptr;
  std::function<void()> on_readable_;
  std::string input_;
  std::size_t input_read_ = 0;  ///< bytes at the front of input_ that the reader has consumed
  std::optional<std::string> message_;
  std::optional<Instant> incomplete_since_;
  bool has_given_message_ = false;
  bool drops_messages_ = false;
  bool is_in_line_ = false;  ///< a part of a line was sent
  bool is_closed_ = false;
};

}  // namespace quorate::rpc
