#pragma once
// A cache of records read from the engine, limited in bytes. It is four-way set associative, and evicts the oldest
// entry of a set. To stay within the limit, it also evicts entries that are not among the newest.
//
// Records never change, so an entry is never stale. Compacted records are never read. The cache starts without memory
// and grows on demand. Owned by the store.

#include <cstdint>
#include <vector>

#include "base/bytes.h"
#include "etcd/store/index/key_entry.h"

namespace quorate::etcd::store {

class ValueCache {
 public:
  explicit ValueCache(std::size_t max_bytes) : max_bytes_(max_bytes) {}

  [[nodiscard]] bool find(Revision at, Buffer& value) const;
  /// False for a value that would evict too many others.
  [[nodiscard]] bool admits(std::size_t value_bytes) const { return value_bytes <= max_bytes_ / 64; }
  /// Caches the value, if it is admitted.
  void insert(Revision at, const Buffer& value);
  void clear();
  [[nodiscard]] std::size_t bytes() const { return bytes_; }

 private:
  static constexpr std::size_t kWays = 4;
  static constexpr std::size_t kFirstSlots = 64;
  static constexpr std::size_t kMaxSlots = 1U << 18;
  static constexpr std::size_t kOverheadBytes = 200;  ///< of a value: its reference count, and up to four slots
  struct Slot {
    Revision at;
    std::uint64_t used = 0;  ///< logical time of insertion; 0 if the slot is empty
    Buffer value;
  };

  [[nodiscard]] std::size_t set_of(Revision at) const;
  void evict(Slot& slot);
  void grow();

  std::vector<Slot> slots_;
  std::size_t filled_ = 0;
  std::size_t hand_ = 0;
  std::uint64_t time_ = 0;
  std::size_t bytes_ = 0;
  std::size_t max_bytes_ = 0;
};

}  // namespace quorate::etcd::store
