#include "net/rpc/connection/sniffing_connection.h"

#include <algorithm>
#include <optional>
#include <string>

#include "net/rpc/http1/session.h"
#include "net/rpc/http2/session.h"

namespace quorate::rpc {
namespace {

constexpr std::string_view kHttp2Preface = "PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n";

class SniffingConnection final : public Connection {
 public:
  SniffingConnection(const ServerLimits& limits, Handler& handler, HttpHandler& http, Output& output)
      : limits_(limits), handler_(handler), http_(http), output_(output) {}

  bool receive(Buffer bytes, Instant now) override {
    if (http2_ != nullptr) {
      return http2_->receive(bytes.view(), now);
    }
    if (http1_ != nullptr) {
      return http1_->receive(bytes.view(), now);
    }
    return sniff(bytes.view(), now);
  }

  bool flush() override {
    if (http2_ != nullptr) {
      return http2_->flush();
    }
    return http1_ != nullptr ? http1_->flush() : !is_shut_down_;
  }

  bool on_drained() override {
    if (http2_ != nullptr) {
      http2_->on_drained();
    } else if (http1_ != nullptr) {
      http1_->on_drained();
    }
    return true;
  }

  bool check_timeouts(Instant now) override {
    if (http2_ != nullptr) {
      return http2_->check_timeouts(now);
    }
    if (http1_ != nullptr) {
      return http1_->check_timeouts(now) || ended("http1_timeout");
    }
    if (!created_at_.has_value()) {
      created_at_ = now;
    }
    const Duration limit = first_bytes_.empty() ? limits_.first_byte_timeout : limits_.header_timeout;
    return now - *created_at_ <= limit || ended(first_bytes_.empty() ? "first_byte_timeout" : "preface_timeout");
  }

  void hold_handshake(bool holds) override {
    holds_handshake_ = holds;
    if (http2_ != nullptr) {
      http2_->hold_handshake(holds);
    }
  }

  void shut_down() override {
    is_shut_down_ = true;
    if (http2_ != nullptr) {
      http2_->shut_down();
      return;
    }
    output_.on_connection_ended("NO_ERROR");  // HTTP/2's name for a normal end
    if (http1_ != nullptr) {
      http1_->shut_down();
    } else {
      output_.request_flush();
    }
  }

  bool wants_flush() const override {
    return (http2_ != nullptr && http2_->wants_flush()) || (http1_ != nullptr && http1_->wants_flush());
  }

  MemoryUse memory_use() const override {
    if (http2_ != nullptr) {
      return http2_->memory_use();
    }
    return http1_ != nullptr ? http1_->memory_use() : MemoryUse();
  }

  void on_reserved() override {
    if (http2_ != nullptr) {
      http2_->on_reserved();
    } else {
      http1_->on_reserved();
    }
  }

 private:
  /// Reports why the connection is ending, for metrics. Always returns false, for check_timeouts() to return.
  [[nodiscard]] bool ended(std::string_view reason) {
    output_.on_connection_ended(reason);
    return false;
  }

  /// Picks the protocol from the first bytes: HTTP/2 if they are its connection preface, otherwise HTTP/1.1.
  bool sniff(ByteView bytes, Instant now) {
    if (!created_at_.has_value()) {
      created_at_ = now;
    }
    first_bytes_.append(bytes);
    const std::size_t compared = std::min(first_bytes_.size(), kHttp2Preface.size());
    if (first_bytes_.compare(0, compared, kHttp2Preface, 0, compared) != 0) {
      http1_ = std::make_unique<Http1Session>(limits_, http_, output_, now);
      return http1_->receive(std::exchange(first_bytes_, {}), now);
    }
    if (compared < kHttp2Preface.size()) {
      return true;
    }
    http2_ = std::make_unique<Http2Session>(limits_, handler_, http_, output_, now);
    http2_->hold_handshake(holds_handshake_);
    const std::string first = std::exchange(first_bytes_, {});
    return http2_->receive(first, now);
  }

  ServerLimits limits_;
  Handler& handler_;
  HttpHandler& http_;
  Output& output_;
  std::string first_bytes_;  ///< kept until the protocol is known; at most the HTTP/2 preface plus one read
  std::unique_ptr<Http1Session> http1_;
  std::unique_ptr<Http2Session> http2_;
  std::optional<Instant> created_at_;
  bool holds_handshake_ = false;
  bool is_shut_down_ = false;
};

}  // namespace

std::unique_ptr<Connection> make_connection(const ServerLimits& limits, Handler& handler, HttpHandler& http,
                                            Output& output) {
  return std::make_unique<SniffingConnection>(limits, handler, http, output);
}

}  // namespace quorate::rpc
