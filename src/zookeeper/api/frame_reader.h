#pragma once
// Splits a client's byte stream into frames. A frame is a signed 32-bit big-endian length followed by that many bytes.
//
// Invariants:
//   1. It allocates at most twice the bytes that have arrived, and never more than their frame needs.
//   2. A returned frame of less than 4 KiB is a copy, so that a small request does not keep a large block of received
//      bytes alive.
// Owned by an InboundFlow.

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>

#include "base/bytes.h"
#include "base/fifo.h"

namespace quorate::zookeeper {

class FrameReader {
 public:
  void add(Buffer bytes);
  /// The next complete frame without its length prefix. Returns nothing if more bytes are needed, or the length is not
  /// in [0, max_bytes].
  [[nodiscard]] std::optional<Buffer> next(std::size_t max_bytes);

  /// The announced length of the next frame; 0 if it has not arrived.
  [[nodiscard]] std::size_t next_length() const;
  /// The length that next() refused. The stream cannot be read any further.
  [[nodiscard]] std::optional<std::int32_t> refused_length() const { return refused_length_; }
  /// The announced length of the partially received frame. Returns nullopt if its length field has not arrived yet.
  [[nodiscard]] std::optional<std::int32_t> incomplete_length() const;
  /// Returns up to `size` buffered bytes without consuming them.
  [[nodiscard]] std::string peek(std::size_t size) const;
  /// The number of buffered bytes that next() has not returned yet.
  [[nodiscard]] std::size_t held_bytes() const { return held_bytes_; }

 private:
  [[nodiscard]] ByteView front() const { return chunks_.front().view().substr(taken_of_front_); }
  void drop(std::size_t size);
  /// Removes the first `size` bytes, which must be a complete frame.
  [[nodiscard]] Buffer take(std::size_t size);

  Fifo<Buffer> chunks_;
  std::size_t taken_of_front_ = 0;
  std::string partial_;  ///< the start of a frame whose rest is in later chunks
  std::size_t held_bytes_ = 0;
  std::optional<std::int32_t> refused_length_;
};

}  // namespace quorate::zookeeper
