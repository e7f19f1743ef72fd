#pragma once
// Each page of a list says how many keys are left. At an old revision they must be counted one by one, so a long list
// would take quadratic time. This remembers the counts at the ends of recent pages, and the next page begins with one.
//
// Invariant: the keys of a finished revision never change, so a count stays true.
// Owned by the store, on the loop.

#include <cstdint>
#include <string>
#include <vector>

#include "etcd/store/key_range.h"

namespace quorate::etcd::store {

class RangeCountCache {
 public:
  /// At `revision` there are `count` keys from `from` to the range_end `to`.
  struct Known {
    std::int64_t revision = 0;
    std::string from;
    std::string to;
    std::int64_t count = 0;
  };

  /// `range` has `count` keys at `revision`. This replaces the oldest count.
  void add(const KeyRange& range, std::int64_t revision, std::int64_t count);
  /// The count of the smallest range that has the same end as `range`, and contains it. Null if there is none.
  [[nodiscard]] const Known* find(const KeyRange& range, std::int64_t revision) const;

 private:
  std::vector<Known> known_;
  std::size_t next_ = 0;
};

}  // namespace quorate::etcd::store
