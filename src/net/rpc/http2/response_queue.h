#pragma once
// The bytes of one call's response that nghttp2 has not taken yet.
//
// Invariant: bytes are copied once, from the pieces into the output.
// A part of a ServerCall.

#include <array>
#include <cstddef>
#include <cstdint>
#include <utility>
#include <vector>

#include "net/rpc/grpc_message.h"
#include "net/rpc/http2/output_blocks.h"
#include "net/rpc/shared_bytes.h"

namespace quorate::rpc {

class ResponseQueue {
 public:
  /// gRPC's message prefix (only if a message begins here), followed by payload bytes.
  struct Piece {
    Buffer bytes;
    SharedBytes::Reference shared{};  ///< null if the connection counts the bytes as its own
    std::uint8_t prefix_size = 0;
    std::array<char, kMessagePrefixBytes> prefix{};

    [[nodiscard]] std::size_t size() const { return prefix_size + bytes.size(); }
    [[nodiscard]] std::size_t shared_size() const { return shared != nullptr ? bytes.size() : 0; }
  };

  void push(Piece piece) {
    size_bytes_ += piece.size();
    shared_bytes_ += piece.shared_size();
    pieces_.push_back(std::move(piece));
  }
  /// Moves the first `size` bytes to `output`.
  void write(std::size_t size, OutputBlocks& output);
  /// Keeps the memory for the next call.
  void clear();

  [[nodiscard]] std::size_t size_bytes() const { return size_bytes_; }
  /// The part of size_bytes() that is in shared pieces.
  [[nodiscard]] std::size_t shared_bytes() const { return shared_bytes_; }
  /// The number of pieces for which the queue has memory.
  [[nodiscard]] std::size_t capacity() const { return pieces_.capacity(); }

 private:
  std::vector<Piece> pieces_;
  std::size_t head_ = 0;         ///< the first piece that is not completely written
  std::size_t head_offset_ = 0;  ///< the bytes of that piece, including its prefix, that are written
  std::size_t size_bytes_ = 0;
  std::size_t shared_bytes_ = 0;
};

}  // namespace quorate::rpc
