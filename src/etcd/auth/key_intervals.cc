#include "etcd/auth/key_intervals.h"

#include <algorithm>
#include <utility>

namespace quorate::etcd::auth {

void KeyIntervals::add(ByteView key, ByteView range_end) {
  Interval interval{.from = std::string(key), .to = std::string(range_end), .is_open = range_end == kOpenEnd};
  if (range_end.empty()) {
    interval.to = interval.from + '\0';  // the smallest key greater than `key`
  }
  intervals_.push_back(std::move(interval));
}

void KeyIntervals::merge() {
  std::ranges::sort(intervals_, {}, &Interval::from);
  std::vector<Interval> merged;
  for (Interval& next : intervals_) {
    if (merged.empty() || (!merged.back().is_open && merged.back().to < next.from)) {
      merged.push_back(std::move(next));
      continue;
    }
    Interval& last = merged.back();
    last.is_open = last.is_open || next.is_open;
    last.to = std::max(last.to, next.to);
  }
  intervals_ = std::move(merged);
}

bool KeyIntervals::contains(ByteView key, ByteView range_end) const {
  const auto after =
      std::ranges::upper_bound(intervals_, key, {}, [](const Interval& one) { return ByteView(one.from); });
  if (after == intervals_.begin()) {
    return false;
  }
  const Interval& found = *std::prev(after);
  if (found.is_open) {
    return true;
  }
  const bool is_point = range_end.empty() || (range_end != kOpenEnd && range_end <= key);
  return is_point ? key < found.to : range_end != kOpenEnd && range_end <= found.to;
}

std::optional<ByteView> KeyIntervals::first_from(ByteView key) const {
  const auto found =
      std::ranges::partition_point(intervals_, [key](const Interval& one) { return !one.is_open && one.to <= key; });
  return found == intervals_.end() ? std::nullopt : std::optional(std::max<ByteView>(key, found->from));
}

}  // namespace quorate::etcd::auth
