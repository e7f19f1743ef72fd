#pragma once
// The memory that a loop's sockets receive into: one large block at a time, shared by all streams and sliced into
// Buffers.
//
// Invariants:
// 1. Bytes never change after they were returned.
// 2. An idle stream holds none of this memory.
// 3. A Buffer of less than kShareFrom bytes is a copy; a larger one keeps a whole block of kBlockBytes alive. So a
//    stream that keeps a few bytes cannot hold a block.
// 4. Blocks without references are reused.
// Owned by the transport, on the loop; the Buffers may be released on any thread.

#include <cstddef>
#include <memory>
#include <span>

#include "base/bytes.h"

namespace quorate::posix {

class ReceiveBlocks {
 public:
  static constexpr std::size_t kBlockBytes = 64U << 10;
  static constexpr std::size_t kShareFrom = 4U << 10;  ///< smaller reads are copied
  static constexpr std::size_t kMinSpace = 16U << 10;  ///< minimum space for a receive call

  ReceiveBlocks();
  ~ReceiveBlocks();
  ReceiveBlocks(const ReceiveBlocks&) = delete;
  ReceiveBlocks& operator=(const ReceiveBlocks&) = delete;

  /// Space for the next receive call, at least kMinSpace.
  [[nodiscard]] std::span<char> space();
  /// Returns the first `size` bytes of space() as a Buffer, after a receive call has filled them.
  [[nodiscard]] Buffer take(std::size_t size);

 private:
  class Pool;
  std::shared_ptr<Pool> pool_;  ///< kept alive by every block that a Buffer still references
  std::shared_ptr<char[]> block_;
  std::size_t used_ = 0;
};

}  // namespace quorate::posix
