#pragma once
// A reusable buffer for reply bodies. Most bodies are short and are released before the next one is written. The next
// body then reuses the same memory, which is still in the CPU cache.
//
// Invariant: bytes that a Buffer refers to are never overwritten.
// Owned by the store. Its Buffers must not leave the loop's thread.

#include <cstddef>
#include <memory>

#include "base/bytes.h"
#include "zookeeper/tree/jute.h"

namespace quorate::zookeeper::tree {

class ReplyWriter {
 public:
  /// Returns an empty writer for the next body.
  [[nodiscard]] JuteWriter& begin() {
    if (writer_.use_count() != 1) {
      writer_ = std::make_shared<JuteWriter>();
    }
    writer_->clear();
    return *writer_;
  }

  /// Returns the bytes that were written since begin().
  [[nodiscard]] Buffer finish() {
    const ByteView body = writer_->view();
    if (body.size() > kShortBytes) {
      return Buffer::adopt(writer_->take());  // give a large buffer away, so that later short bodies do not pin it
    }
    return body.empty() ? Buffer() : Buffer::share({writer_, body.data()}, body);
  }

 private:
  static constexpr std::size_t kShortBytes = 256;

  std::shared_ptr<JuteWriter> writer_;
};

}  // namespace quorate::zookeeper::tree
