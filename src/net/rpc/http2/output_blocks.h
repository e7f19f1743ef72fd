#pragma once
// Collects the bytes that a connection writes in one flush. Small parts are copied into shared blocks, large ones are
// passed on without a copy.
//
// Invariants:
//   1. Bytes that were returned by take() never change. A block is filled once, from front to back, and reused only
//      when no Buffer refers to it any more.
//   2. Only one connection uses this object at a time, and calls release() when it is done.
// One per thread, shared by all connections of its loop, so that idle connections hold no block.

#include <cstddef>
#include <memory>
#include <span>
#include <vector>

#include "base/bytes.h"

namespace quorate::rpc {

class OutputBlocks {
 public:
  [[nodiscard]] static OutputBlocks& of_this_thread();

  void append(ByteView bytes);
  /// Appends the bytes [begin, begin + size) of a buffer. A small part is copied, a large one shared.
  void append(const Buffer& bytes, std::size_t begin, std::size_t size);

  [[nodiscard]] std::size_t pending_bytes() const { return pending_bytes_; }
  /// All parts appended since the last release(), in order; valid until the next release().
  [[nodiscard]] std::span<const Buffer> take();
  void release();

 private:
  static constexpr std::size_t kBlockBytes = 16U << 10;
  static constexpr std::size_t kShareFrom = 2048;  ///< copying smaller parts is cheaper than sending them separately
  static constexpr std::size_t kMaxBlocks = 256;   ///< maximum number of blocks kept for reuse

  void close_run();
  void next_block();

  std::vector<std::shared_ptr<char[]>> blocks_;  ///< the reusable blocks; blocks_[at_] is being filled
  std::size_t at_ = 0;
  std::shared_ptr<char[]> block_;
  std::size_t used_ = kBlockBytes;
  std::size_t run_begin_ = kBlockBytes;
  std::vector<Buffer> chunks_;
  std::size_t pending_bytes_ = 0;
};

}  // namespace quorate::rpc
