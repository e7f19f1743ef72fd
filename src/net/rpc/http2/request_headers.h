#pragma once
// The headers of one request on an HTTP/2 stream: its method, its deadline and its metadata.
//
// Invariant: after clear() the buffers keep their memory, so a pooled call allocates nothing for its headers.
// A part of a ServerCall.

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "net/rpc/http2/header_field_check.h"
#include "net/rpc/server.h"

namespace quorate::rpc {

class RequestHeaders {
 public:
  /// Counts and checks a header or a trailer. Returns false if they now exceed `max_bytes` together.
  [[nodiscard]] bool count(std::string_view name, std::string_view value, std::size_t max_bytes);
  /// Interprets a header, or keeps it as metadata.
  void add(std::string_view name, std::string_view value, const Handler& handler, Instant now);
  /// The method, target and headers of a request that is not a gRPC call.
  [[nodiscard]] HttpRequest take_http_request();
  /// Gives such a request a method(), which streams its response.
  void accept_as_http();
  void clear();

  /// Null until the path is known, and if no gRPC method has it.
  [[nodiscard]] const Method* method() const { return method_; }
  /// Set only if method() is null.
  [[nodiscard]] const std::string& unknown_path() const { return unknown_path_; }
  [[nodiscard]] std::string_view http_method() const { return http_method_; }
  [[nodiscard]] bool has_grpc_content_type() const { return has_grpc_content_type_; }
  /// The grpc-encoding header; empty if it is "identity".
  [[nodiscard]] const std::string& encoding() const { return encoding_; }
  /// Instant::max() without a grpc-timeout, and nullopt if that is malformed.
  [[nodiscard]] std::optional<Instant> deadline() const { return deadline_; }
  /// Includes 32 bytes for each field, because small ones need memory too.
  [[nodiscard]] std::size_t size_bytes() const { return size_bytes_; }
  [[nodiscard]] FieldCheck& check() { return check_; }

  /// See Call::metadata().
  [[nodiscard]] std::string_view metadata(std::string_view key) const;
  /// Appends all metadata to `text`, for a proxy of the call.
  void append_metadata(std::string& text) const;
  /// Like metadata(), for what append_metadata() has written.
  [[nodiscard]] static std::string_view find_metadata(std::string_view text, std::string_view key);

 private:
  struct Entry {
    std::uint16_t name_begin, name_size, value_begin, value_size;
  };

  void add_metadata(std::string_view name, std::string_view value);

  const Method* method_ = nullptr;
  std::optional<Instant> deadline_ = Instant::max();
  std::string metadata_;  ///< names and values without separators
  std::vector<Entry> entries_;
  std::string unknown_path_;
  std::string http_method_;
  std::string encoding_;
  std::size_t size_bytes_ = 0;
  FieldCheck check_;
  bool has_grpc_content_type_ = false;
};

}  // namespace quorate::rpc
