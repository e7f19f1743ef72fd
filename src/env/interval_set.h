#pragma once
// A union of intervals of keys. It keeps views: the bytes of the bounds must outlive it.
//
// Invariant: the intervals are not empty, and neither overlap nor touch.

#include <algorithm>
#include <iterator>
#include <map>

#include "base/bytes.h"

namespace quorate::env {

class IntervalSet {
 public:
  using Iterator = std::map<ByteView, ByteView>::const_iterator;

  /// Adds the keys with from <= key < to. Takes amortized logarithmic time.
  void add(ByteView from, ByteView to) {
    if (to <= from) {
      return;
    }
    auto at = ends_.upper_bound(from);
    if (at != ends_.begin() && std::prev(at)->second >= from) {
      from = (--at)->first;
    }
    for (; at != ends_.end() && at->first <= to; at = ends_.erase(at)) {
      to = std::max(to, at->second);
    }
    ends_.emplace_hint(at, from, to);
  }
  void clear() { ends_.clear(); }

  [[nodiscard]] bool contains(ByteView key) const {
    const Iterator at = first_ending_after(key);
    return at != end() && at->first <= key;
  }
  [[nodiscard]] Iterator first_ending_after(ByteView key) const {
    const Iterator next = ends_.upper_bound(key);
    return next != begin() && key < std::prev(next)->second ? std::prev(next) : next;
  }
  /// Iterates over the intervals as (from, to) pairs, in ascending order.
  [[nodiscard]] Iterator begin() const { return ends_.begin(); }
  [[nodiscard]] Iterator end() const { return ends_.end(); }

 private:
  std::map<ByteView, ByteView> ends_;
};

}  // namespace quorate::env
