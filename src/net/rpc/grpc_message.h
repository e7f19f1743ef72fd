#pragma once
// The framing of gRPC over HTTP/2: length-prefixed messages, percent-encoded status messages, timeouts in metadata.
//
// Invariants:
//   1. A message's length is checked before memory is allocated for it.
//   2. The memory is at most about twice the bytes that arrived.
//   3. A message that arrives in one chunk is copied once, into a new block.
//   4. A compressed message is decompressed in steps. Invariants 1 and 2 then apply to the decompressed bytes.
// MessageReader is owned by one call.

#include <array>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>

#include "base/bytes.h"
#include "base/time.h"
#include "net/rpc/gzip.h"

namespace quorate::rpc {

inline constexpr std::size_t kMessagePrefixBytes = 5;

class MessageReader {
 public:
  enum class Event : std::uint8_t {
    needs_more,
    message,
    too_large,
    compressed,
    bad_flag,
    bad_gzip,
    decompressed_too_large
  };

  /// Consumes bytes from the front of `input` until a message is complete (then in `message`), the input is used up, or
  /// the message is refused. After a refusal, call reset() before reading more.
  [[nodiscard]] Event next(ByteView& input, std::size_t max_bytes, Buffer& message);
  /// Call this instead of next() after Event::compressed, until that message is complete. It does one short step, and
  /// subtracts its work from `budget`. One unit of work is one decompressed byte.
  [[nodiscard]] Event decompress(ByteView& input, std::size_t max_bytes, std::ptrdiff_t& budget, Buffer& message);
  [[nodiscard]] bool is_in_compressed() const { return prefix_[0] != 0 && prefix_filled_ == kMessagePrefixBytes; }

  /// True if no part of an incomplete message has arrived.
  [[nodiscard]] bool at_boundary() const { return prefix_filled_ == 0; }
  /// The memory of an incomplete message.
  [[nodiscard]] std::size_t held_bytes() const {
    return (partial_.empty() ? 0 : partial_.capacity()) + (decompressor_ != nullptr ? Decompressor::kOwnBytes : 0);
  }
  /// The length of the message that is being read. 0 until its prefix is complete.
  [[nodiscard]] std::size_t announced_bytes() const { return prefix_filled_ == kMessagePrefixBytes ? length_ : 0; }
  /// Length of the message being read or refused.
  [[nodiscard]] std::uint32_t length() const { return length_; }
  [[nodiscard]] std::uint8_t flag() const { return static_cast<std::uint8_t>(prefix_[0]); }
  void reset();

 private:
  std::array<char, kMessagePrefixBytes> prefix_{};
  std::uint8_t prefix_filled_ = 0;
  std::uint32_t length_ = 0;
  std::string partial_;
  std::unique_ptr<Decompressor> decompressor_;
  std::size_t compressed_bytes_ = 0;  ///< the bytes that the decompressor has consumed
};

/// The five bytes before a message of `size` bytes.
[[nodiscard]] std::array<char, kMessagePrefixBytes> message_prefix(std::size_t size);

/// Encodes '%' and bytes outside of printable ASCII as %XX.
[[nodiscard]] std::string percent_encode(std::string_view text);

/// Parses a grpc-timeout value such as "250m": one to eight digits, followed by one of the units H, M, S, m, u, n.
[[nodiscard]] std::optional<Duration> parse_timeout(std::string_view text);

}  // namespace quorate::rpc
