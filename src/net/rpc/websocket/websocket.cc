#include "net/rpc/websocket/websocket.h"

#include <algorithm>
#include <array>
#include <utility>

#include <openssl/sha.h>

#include "base/text.h"
#include "codec/base64.h"

namespace quorate::rpc {
namespace {

constexpr std::size_t kMaxUnparsedBytes = 64U << 10;

bool lists_word(std::string_view list, std::string_view word) {
  return std::ranges::any_of(split_items(list, ','),
                             [word](std::string_view item) { return equals_ignore_case(item, word); });
}

/// Computes the Sec-WebSocket-Accept header value for the client's key (RFC 6455, section 4.2.2).
std::string accept_key(std::string_view key) {
  const std::string text = std::string(key) + "258EAFA5-E914-47DA-95CA-C5AB0DC85B11";
  std::array<unsigned char, SHA_DIGEST_LENGTH> digest{};
  SHA1(reinterpret_cast<const unsigned char*>(text.data()), text.size(), digest.data());
  return codec::to_base64({reinterpret_cast<const char*>(digest.data()), digest.size()});
}

}  // namespace

bool is_websocket_upgrade(const HttpRequest& request) {
  return request.method == "GET" && lists_word(request.header("upgrade"), "websocket") &&
         lists_word(request.header("connection"), "upgrade");
}

std::shared_ptr<WebSocket> WebSocket::accept(const HttpRequest& request,
                                             const std::shared_ptr<HttpResponder>& responder,
                                             std::string_view protocol) {
  const std::shared_ptr<Upgradable> connection = std::dynamic_pointer_cast<Upgradable>(responder);
  const std::string_view key = request.header("sec-websocket-key");
  if (connection == nullptr || key.empty() || !lists_word(request.header("sec-websocket-version"), "13")) {
    responder->respond({.status = 400,
                        .body = "quorate: a WebSocket needs HTTP/1.1, Sec-WebSocket-Key and Sec-WebSocket-Version 13\n",
                        .headers = {{"Sec-WebSocket-Version", "13"}}});
    return nullptr;
  }
  HttpResponse head{
      .status = 101,
      .headers = {{"Upgrade", "websocket"}, {"Connection", "Upgrade"}, {"Sec-WebSocket-Accept", accept_key(key)}}};
  if (!protocol.empty()) {
    head.headers.emplace_back("Sec-WebSocket-Protocol", protocol);
  }
  auto socket = std::make_shared<WebSocket>(connection);
  connection->upgrade(head, socket);
  return socket;
}

WebSocket::WebSocket(std::shared_ptr<Upgradable> connection)
    : connection_(std::move(connection)), limits_(connection_->limits()), reader_(limits_.max_http_body_bytes) {
  connection_->set_producer(this);
}

// ---- the client's messages

void WebSocket::receive(std::string_view bytes) {
  input_.erase(0, std::exchange(input_read_, 0));
  input_.append(bytes);
  read_and_notify();
}

void WebSocket::read_and_notify() {
  if (!on_readable_) {
    return;
  }
  const bool had_message = message_.has_value();
  read_frames();
  if (!had_message && message_.has_value() && !is_closed_) {
    const std::function<void()> on_readable = on_readable_;  // a copy, because the callback may replace itself
    on_readable();
  }
}

void WebSocket::read_frames() {
  const auto takes_frames = [&] { return !is_closed_ && !message_.has_value(); };
  while (takes_frames() && input_read_ < input_.size() && unsent_bytes() <= kMaxUnreadBytes) {
    ByteView rest = ByteView(input_).substr(input_read_);
    std::string content;
    const FrameReader::Event event = reader_.next(rest, content);
    input_read_ = input_.size() - rest.size();
    switch (event) {
      case FrameReader::Event::needs_more: break;
      case FrameReader::Event::message:
        incomplete_since_.reset();
        connection_->on_message_read();
        if (!drops_messages_) {
          message_ = std::move(content);
        }
        break;
      case FrameReader::Event::ping: connection_->add(websocket_frame(Opcode::pong, content)); break;
      case FrameReader::Event::close: abort_with(Closure::normal, {}); break;
      case FrameReader::Event::invalid: abort_with(Closure::protocol_error, "invalid frame"); break;
      case FrameReader::Event::too_large:
        abort_with(Closure::too_large, "a message may have " + std::to_string(limits_.max_http_body_bytes) + " bytes");
        break;
    }
    if (reader_.at_boundary()) {
      incomplete_since_.reset();
    }
  }
  connection_->on_frames_read();
}

bool WebSocket::is_full() const { return input_.size() - input_read_ > kMaxUnparsedBytes; }

std::optional<std::string> WebSocket::take_message() {
  read_frames();
  has_given_message_ = has_given_message_ || message_.has_value();
  taken_bytes_ = message_ ? message_->size() : 0;
  return std::exchange(message_, std::nullopt);
}

void WebSocket::drop_messages() {
  drops_messages_ = true;
  message_.reset();
  read_frames();
}

bool WebSocket::check_timeouts(Instant now, bool is_paused) {
  // We are not waiting for the client if no message is incomplete, or if received input is still unparsed.
  if (is_paused || reader_.at_boundary() || input_read_ < input_.size()) {
    incomplete_since_.reset();
    return true;
  }
  incomplete_since_ = incomplete_since_.value_or(now);
  return now - *incomplete_since_ <= limits_.message_timeout;
}

// ---- the response

void WebSocket::respond(HttpResponse response) {
  add(std::move(response.body) + '\n');
  end();
}

void WebSocket::add(std::string chunk) {
  for (std::string_view rest = chunk; !rest.empty() && !is_closed_;) {
    const std::string_view part = rest.substr(0, rest.find('\n'));
    const bool ends_line = part.size() < rest.size();
    rest.remove_prefix(part.size() + (ends_line ? 1 : 0));
    if (is_in_line_ || !part.empty()) {
      connection_->add(websocket_frame(is_in_line_ ? Opcode::continuation : Opcode::text, part, ends_line));
      is_in_line_ = !ends_line;
    }
  }
}

void WebSocket::end() {
  add("\n");
  close(Closure::normal, {});
}

void WebSocket::on_writable() {
  if (producer_ != nullptr && !is_closed_) {
    producer_->on_writable();
  }
  read_and_notify();
}

// ---- closing

void WebSocket::close(Closure code, std::string_view reason) {
  if (!std::exchange(is_closed_, true)) {
    const std::string number = {static_cast<char>(std::to_underlying(code) >> 8), static_cast<char>(code)};
    connection_->add(websocket_frame(Opcode::close, number + std::string(reason)));
    connection_->end();
  }
}

void WebSocket::abort_with(Closure code, std::string_view reason) {
  close(code, reason);
  if (HttpProducer* const producer = std::exchange(producer_, nullptr); producer != nullptr) {
    producer->on_client_gone();
  }
}

void WebSocket::on_client_gone() {
  is_closed_ = true;
  abort_with(Closure::going_away, {});
}

void WebSocket::shut_down() {
  if (!has_given_message_ && !is_closed_) {
    abort_with(Closure::going_away, {});
  }
}

}  // namespace quorate::rpc
