#pragma once
// Decodes the body of an HTTP/1.1 request with chunked transfer encoding.
//
// Invariants:
//   1. The body is bounded, and memory grows only with the bytes that arrived.
//   2. Lines end with CRLF, and sizes are hexadecimal digits only. Extensions and trailers are skipped, within a limit.
// Source: RFC 9112, section 7.1. Owned by the parser of its connection, on the loop.

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>

namespace quorate::rpc {

class ChunkedBody {
 public:
  enum class State : std::uint8_t { needs_more, ready, invalid, too_large };

  /// Consumes bytes from the front of `input`, up to the end of the body, and appends the content to `body`.
  [[nodiscard]] State feed(std::string_view& input, std::string& body, std::size_t max_body_bytes);

 private:
  enum class Part : std::uint8_t { size, data, data_end, trailers };

  /// Appends input to `line_`. Returns true once the line is complete, with its CRLF removed.
  [[nodiscard]] bool read_line(std::string_view& input);
  [[nodiscard]] bool parse_size();

  Part part_ = Part::size;
  std::string line_;
  std::size_t line_bytes_ = 0;  ///< line bytes read while in `part_`; limited to kMaxLineBytes
  std::size_t left_ = 0;        ///< remaining bytes of the current chunk
};

}  // namespace quorate::rpc
