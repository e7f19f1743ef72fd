#pragma once
// gzip (RFC 1952), using zlib: decompresses gRPC request messages, and compresses HTTP responses for clients that
// accept it.

#include <cstddef>
#include <cstdint>
#include <memory>
#include <string>

#include "base/bytes.h"
#include "net/rpc/server.h"

struct z_stream_s;

namespace quorate::rpc {

/// Decompresses in short steps, because the output can be a thousand times larger than the input.
class Decompressor {
 public:
  static constexpr std::size_t kOwnBytes = 48U << 10;  ///< zlib's window and tables

  Decompressor();
  ~Decompressor();
  Decompressor(const Decompressor&) = delete;
  Decompressor& operator=(const Decompressor&) = delete;

  /// Consumes at most 1 KiB from the front of `input`, and appends at most 16 KiB to `output`. False if the bytes are
  /// not gzip.
  [[nodiscard]] bool step(ByteView& input, std::string& output);
  /// True if the input so far is a complete gzip stream with a valid checksum.
  [[nodiscard]] bool is_complete() const { return is_complete_; }

 private:
  std::unique_ptr<z_stream_s> stream_;
  bool is_complete_ = false;
};

[[nodiscard]] std::string gzip(ByteView bytes);

/// Returns `response`, compressed if the Accept-Encoding header of `request` allows gzip.
[[nodiscard]] HttpResponse gzip_if_accepted(const HttpRequest& request, HttpResponse response);

}  // namespace quorate::rpc
