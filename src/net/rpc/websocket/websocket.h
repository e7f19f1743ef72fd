#pragma once
// A WebSocket (RFC 6455) that carries one HTTP request and its response, as in etcd's gateway. The client's messages
// replace the request body. Each line of the response is a text message, and the end of the response closes the
// connection.
//
// Invariants:
//   1. At most one message waits for the handler. It has at most ServerLimits::max_http_body_bytes. Reading pauses if
//      too many further bytes are buffered.
//   2. While the client leaves kMaxUnreadBytes unread, none of its frames are processed, not even a ping.
//   3. A line that is added in one call is sent in one frame: some clients cannot reassemble fragmented messages.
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

/// The responder of an HTTP/1.1 request, whose connection can be upgraded to another protocol.
class Upgradable : public HttpResponder {
 public:
  /// Sends the head with status 101. From now on add() sends its bytes as they are, end() closes the connection, and
  /// `socket` receives the client's bytes.
  virtual void upgrade(const HttpResponse& head, std::shared_ptr<WebSocket> socket) = 0;
  /// The WebSocket has parsed what it can. The connection reserves memory for a large message that is incomplete, and
  /// pauses or resumes reading.
  virtual void on_frames_read() = 0;
  /// A message is complete, and needs its reservation no longer.
  virtual void on_message_read() = 0;
  [[nodiscard]] virtual ServerLimits limits() const = 0;
};

[[nodiscard]] bool is_websocket_upgrade(const HttpRequest& request);

class WebSocket final : public HttpResponder, private HttpProducer {
 public:
  /// Accepts a WebSocket upgrade request. Returns null if it was refused. `protocol`: the chosen subprotocol, if any.
  [[nodiscard]] static std::shared_ptr<WebSocket> accept(const HttpRequest& request,
                                                         const std::shared_ptr<HttpResponder>& responder,
                                                         std::string_view protocol);
  explicit WebSocket(std::shared_ptr<Upgradable> connection);

  // ---- for the handler
  // `on_readable` is called when a message arrives and no other was pending. Nothing is read before set_reader().
  void set_reader(std::function<void()> on_readable) { on_readable_ = std::move(on_readable); }
  /// The next message, if it is complete. The producer may get on_client_gone() during this call.
  [[nodiscard]] std::optional<std::string> take_message();
  /// Discards all further messages from the client. Pings still get a pong.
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
  /// Returns false if a message from the client has stayed incomplete for longer than the message timeout.
  /// `is_paused`: the connection does not read, so the time does not count.
  [[nodiscard]] bool check_timeouts(Instant now, bool is_paused);
  /// Closes the WebSocket because the server stops, unless the handler has taken a message and so must end it itself.
  void shut_down();
  /// True if so much input is unparsed that reading must pause.
  [[nodiscard]] bool is_full() const;
  /// The reader, which holds the incomplete message.
  [[nodiscard]] const FrameReader& reader() const { return reader_; }
  /// The input, and the complete message that waits for the handler.
  [[nodiscard]] std::size_t waiting_bytes() const {
    return input_.size() + (message_ ? memory_of_request(*message_) : 0);
  }
  /// The size of the message that the handler has. It may keep that until it asks for the next one.
  [[nodiscard]] std::size_t taken_bytes() const { return taken_bytes_; }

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

  /// Reads frames until a message is complete.
  void read_frames();
  void read_and_notify();
  void close(Closure code, std::string_view reason);
  /// Closes the WebSocket before the handler has ended its response, and notifies the producer.
  void abort_with(Closure code, std::string_view reason);

  const std::shared_ptr<Upgradable> connection_;
  const ServerLimits limits_;
  FrameReader reader_;
  HttpProducer* producer_ = nullptr;
  std::function<void()> on_readable_;
  std::string input_;
  std::size_t input_read_ = 0;  ///< bytes at the front of input_ that the reader has consumed
  std::optional<std::string> message_;
  std::size_t taken_bytes_ = 0;
  std::optional<Instant> incomplete_since_;
  bool has_given_message_ = false;
  bool drops_messages_ = false;
  bool is_in_line_ = false;  ///< a response line is partly sent; the rest follows in continuation frames
  bool is_closed_ = false;
};

}  // namespace quorate::rpc
