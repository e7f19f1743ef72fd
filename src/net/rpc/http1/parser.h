#pragma once
// Parses HTTP/1.1 requests from untrusted bytes: strict, bounded, one request at a time.
//
// Invariants:
//   1. Head and body are bounded, and memory grows only with the bytes that arrived.
//   2. Anything that two parsers could read differently is refused: bare LF, folded lines, a space before the colon,
//      two lengths, a length together with chunked encoding.
//   3. Bytes after a request are not read before reset().
// Source: RFC 9112. Owned by its connection, on the loop.

#include <cstddef>
#include <optional>
#include <string>
#include <string_view>

#include "net/rpc/http1/chunks.h"
#include "net/rpc/server.h"

namespace quorate::rpc {

class Http1Parser {
 public:
  enum class State : std::uint8_t {
    needs_more,
    ready,    ///< a request is complete: call take_request(), then reset()
    refused,  ///< status() says why; the connection must be closed
  };

  Http1Parser(std::size_t max_head_bytes, std::size_t max_body_bytes)
      : max_head_bytes_(max_head_bytes), max_body_bytes_(max_body_bytes) {}

  /// Consumes bytes from the front of `input`, up to the end of the request.
  [[nodiscard]] State feed(std::string_view& input);

  [[nodiscard]] HttpRequest take_request() { return std::move(request_); }
  [[nodiscard]] int status() const { return status_; }
  /// True if the parsed request allows the connection to be kept alive for further requests.
  [[nodiscard]] bool keeps_alive() const { return keeps_alive_; }
  /// True if the parsed request uses HTTP/1.0. Such a client cannot read a chunked response.
  [[nodiscard]] bool is_http_1_0() const { return is_http_1_0_; }
  /// True once per request, if the client waits for "100 Continue" before it sends the body.
  [[nodiscard]] bool take_expects_continue();
  /// True if no part of a request has arrived.
  [[nodiscard]] bool is_idle() const { return head_.empty() && !has_head_; }
  [[nodiscard]] std::size_t held_bytes() const { return head_.size() + request_.body.size(); }
  /// The largest size that the body of an incomplete request can reach.
  [[nodiscard]] std::size_t announced_bytes() const {
    return chunks_.has_value() ? max_body_bytes_ : request_.body.size() + body_left_;
  }
  void reset();

 private:
  State refuse(int status);
  State parse_head();
  State feed_chunks(std::string_view& input);
  [[nodiscard]] bool parse_request_line(std::string_view line);
  [[nodiscard]] bool parse_header(std::string_view line);
  [[nodiscard]] bool apply_headers();

  std::size_t max_head_bytes_;
  std::size_t max_body_bytes_;
  std::string head_;
  bool has_head_ = false;
  std::size_t body_left_ = 0;
  std::optional<ChunkedBody> chunks_;  ///< set if the body is chunked
  int status_ = 0;
  bool keeps_alive_ = true;
  bool is_http_1_0_ = false;
  bool expects_continue_ = false;
  HttpRequest request_;
};

/// The standard reason phrase of a status code.
[[nodiscard]] std::string_view http_reason(int status);

}  // namespace quorate::rpc
