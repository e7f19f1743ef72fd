#pragma once
// The rules for the header fields of a request over HTTP/2. They replace nghttp2's rules, which reject fields that gRPC
// clients send and Go's server accepts.
//
// Invariants:
//   1. Every request has valid names, no control characters in values, and its pseudo-header fields first and once.
//   2. A gRPC call has no further rules. Its :authority may be any text, because nothing reads it.
//   3. Other requests follow all of RFC 9113, section 8, because browser access checks depend on their host.
// A value type, owned by one call.

#include <cstddef>
#include <cstdint>
#include <string_view>

#include "net/rpc/server.h"

namespace quorate::rpc {

class FieldCheck {
 public:
  /// Adds a field. Call it for all fields in order, including trailers.
  void add(std::string_view name, std::string_view value);
  /// Ends the header block. Any later pseudo-header field makes the request malformed.
  void end_block() { has_regular_ = true; }

  [[nodiscard]] bool is_valid_call() const;
  /// Validates a request that is not a gRPC call. `request` must contain the fields passed to add(), with :authority
  /// stored as "host".
  [[nodiscard]] bool is_valid_request(const HttpRequest& request) const;

 private:
  std::uint8_t pseudo_ = 0;  ///< bit mask of the pseudo-header fields seen
  bool has_regular_ = false;
  bool is_malformed_ = false;
};

/// False if the request has a content-length that does not match its body.
[[nodiscard]] bool has_announced_length(const HttpRequest& request);

}  // namespace quorate::rpc
