#pragma once
// Each page of a paginated list reports how many keys remain. At an old revision they must be counted one by one, so a
// long list would take quadratic time. This cache stores the count at the end of each recent page, for use by the next
// page.
//
// Invariant: the keys of a finished revision never change, so a count stays valid.
// Owned by the store, on the loop.

#include <cstdint>
#include <string>
#include <vector>

#include "etcd/store/key_range.h"

namespace quorate::etcd::store {

class RangeCountCache {
 public:
  /// A cached count: at `revision`, the range with key `from` and range_end `to` contains `count` keys.
  struct Known {
    std::int64_t revision = 0;
    std::string from;
    std::string to;
    std::int64_t count = 0;
  };

  /// Records that `range` has `count` keys at `revision`. If the cache is full, the oldest count is evicted.
  void add(const KeyRange& range, std::int64_t revision, std::int64_t count);
  /// Returns the cached count of the smallest range that contains `range` and has the same end. Null if there is none.
  [[nodiscard]] const Known* find(const KeyRange& range, std::int64_t revision) const;

 private:
  std::vector<Known> known_;
  std::size_t next_ = 0;
};

}  // namespace quorate::etcd::store
