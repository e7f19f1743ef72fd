#pragma once
// Counts buffers that several responses may refer to, such as one event for many watchers. Each counts once, until its
// last reference ends.
//
// Owned by ClientMemory. Thread-safe, because client threads send the responses.

#include <atomic>
#include <cstddef>
#include <memory>
#include <mutex>
#include <unordered_map>

#include "base/bytes.h"

namespace quorate::rpc {

class SharedBytes {
  struct Entry;
  struct Release {
    void operator()(Entry* entry) const;
  };

 public:
  /// Smaller buffers are not worth a lookup. They count for each connection.
  static constexpr std::size_t kMinBytes = 2048;
  using Reference = std::unique_ptr<Entry, Release>;

  /// Null if the buffer is smaller than kMinBytes.
  [[nodiscard]] Reference add(const Buffer& buffer);
  [[nodiscard]] std::size_t bytes() const { return bytes_.load(std::memory_order_relaxed); }

 private:
  struct Entry {
    SharedBytes* owner = nullptr;
    const char* data = nullptr;
    std::size_t size = 0;  ///< of the longest buffer that begins at `data`
    std::size_t references = 0;
  };

  std::mutex mutex_;  ///< guards entries_
  std::unordered_map<const char*, Entry> entries_;
  std::atomic<std::size_t> bytes_ = 0;
};

}  // namespace quorate::rpc
