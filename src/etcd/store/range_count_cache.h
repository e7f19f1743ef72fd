#pragma once
// Caches how many keys remain after each recent page of a paginated Range, for use by the next page. Every page reports
// that count. At an old revision the keys must be counted one by one, so without the cache a long listing would take
// quadratic time.
//
// Invariant: the keys of a finished revision never change, so a count stays valid.
// Owned by the store, on the loop.

#include <cstdint>
#include <string>
#include <vector>

#include "etcd/store/index/key_range.h"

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
