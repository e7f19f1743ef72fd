#include "net/rpc/http2/response_queue.h"

#include <algorithm>

#include "base/assert.h"

namespace quorate::rpc {

void ResponseQueue::write(std::size_t size, OutputBlocks& output) {
  QUORATE_ASSERT(size <= size_bytes_, "only what is queued is written", size, size_bytes_);
  size_bytes_ -= size;
  while (size > 0) {
    Piece& piece = pieces_[head_];
    if (head_offset_ < piece.prefix_size) {
      const std::size_t part = std::min<std::size_t>(size, piece.prefix_size - head_offset_);
      output.append(ByteView(piece.prefix.data() + head_offset_, part));
      head_offset_ += part;
      size -= part;
    }
    if (size > 0 && head_offset_ >= piece.prefix_size) {
      const std::size_t begin = head_offset_ - piece.prefix_size;
      const std::size_t part = std::min(size, piece.bytes.size() - begin);
      output.append(piece.bytes, begin, part);
      if (piece.shared != nullptr) {
        shared_bytes_ -= part;
      }
      head_offset_ += part;
      size -= part;
    }
    if (head_offset_ == piece.size()) {
      piece.shared = nullptr;
      piece.bytes = {};
      ++head_;
      head_offset_ = 0;
    }
  }
  if (size_bytes_ == 0) {
    pieces_.clear();
    head_ = 0;
  } else if (head_ >= 64 && head_ * 2 >= pieces_.size()) {
    pieces_.erase(pieces_.begin(), pieces_.begin() + static_cast<std::ptrdiff_t>(head_));
    head_ = 0;
  }
}

void ResponseQueue::clear() {
  pieces_.clear();
  head_ = head_offset_ = size_bytes_ = shared_bytes_ = 0;
}

}  // namespace quorate::rpc
