#include "etcd/store/index/range_changes.h"

#include <algorithm>

namespace quorate::etcd::store {

std::optional<RangeChanges> RangeChanges::find(const KeyIndex& index, const KeyRange& range, Revision from,
                                               std::size_t max_keys) {
  const std::optional<std::vector<const KeyEntry*>> entries = index.changed_since(from.main, range, max_keys);
  if (!entries) {
    return std::nullopt;
  }
  RangeChanges changes;
  changes.heap_.reserve(entries->size());
  for (const KeyEntry* entry : *entries) {
    if (const std::optional<Version> version = entry->first_from(from)) {
      changes.heap_.push_back({*version, entry});
    }
  }
  std::ranges::make_heap(changes.heap_, is_later);
  return changes;
}

std::optional<Version> RangeChanges::first_from(Revision at) {
  while (!heap_.empty() && heap_.front().version.revision() < at) {
    std::ranges::pop_heap(heap_, is_later);
    if (const std::optional<Version> version = heap_.back().entry->first_from(at)) {
      heap_.back().version = *version;
      std::ranges::push_heap(heap_, is_later);
    } else {
      heap_.pop_back();
    }
  }
  return heap_.empty() ? std::nullopt : std::optional(heap_.front().version);
}

}  // namespace quorate::etcd::store
