#pragma once
// The keys that a request's (key, range_end) selects: one key, [key, range_end), all keys from `key` on, or none.

#include "base/bytes.h"

namespace quorate::etcd::store {

struct KeyRange {
  ByteView from;
  ByteView to;          ///< exclusive end, unless `open`
  bool single = false;  ///< the range contains only the key `from`
  bool open = false;    ///< all keys >= from

  [[nodiscard]] bool contains(ByteView key) const { return single ? key == from : key >= from && (open || key < to); }
};

[[nodiscard]] inline KeyRange key_range(ByteView key, ByteView range_end) {
  KeyRange range{.from = key, .to = range_end};
  range.single = range_end.empty();
  range.open = range_end == ByteView("\0", 1);
  return range;
}

}  // namespace quorate::etcd::store
