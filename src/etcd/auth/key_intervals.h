#pragma once
// A set of keys as sorted intervals, to check in O(log n) whether a user may use a whole range.
//
// Invariant: no two intervals touch or overlap. So a range is in the set if and only if one interval contains it.
// (key, range_end) has the same meaning as in requests: an empty range_end means the single key, and "\0" means every
// key from `key` on. A value type, pure.

#include <optional>
#include <string>
#include <vector>

#include "base/bytes.h"

namespace quorate::etcd::auth {

/// The range_end value that selects every key from the start key on.
inline constexpr ByteView kOpenEnd{"\0", 1};

class KeyIntervals {
 public:
  KeyIntervals() = default;

  void add(ByteView key, ByteView range_end);
  /// Must be called after the last add() and before the first contains().
  void merge();
  /// True if the set contains the whole range. As in etcd, an empty range such as ["b", "a") counts as just its start
  /// key.
  [[nodiscard]] bool contains(ByteView key, ByteView range_end) const;
  /// The first key of the set that is not before `key`, if there is one. It points into `key` or into this set.
  [[nodiscard]] std::optional<ByteView> first_from(ByteView key) const;

 private:
  struct Interval {
    std::string from;
    std::string to;  ///< exclusive
    bool is_open = false;
  };
  std::vector<Interval> intervals_;
};

}  // namespace quorate::etcd::auth
