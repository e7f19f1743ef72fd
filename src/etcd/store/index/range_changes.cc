#include "etcd/store/index/range_changes.h"

#include <algorithm>

namespace quorate::etcd::store {

void RangeChanges::search(const KeyIndex& index, const KeyRange& range, std::int64_t visits) {
  if (is_complete_) {
    return;
  }
  visits_left_ += visits;
  KeyIndex::Cursor at = index.lower_bound(next_key_ ? ByteView(*next_key_) : range.from);
  for (; at.valid() && range.contains(at.entry().key()); index.skip_unchanged(at, from_.main)) {
    if (visits_left_ <= 0) {
      next_key_ = at.entry().key();
      return;
    }
    visit(at.entry());
    at.next();
  }
  drop_latest();
  std::ranges::sort(changes_, {}, &Change::revision);
  is_complete_ = true;
}

void RangeChanges::visit(const KeyEntry& entry) {
  --visits_left_;
  std::optional<Version> version = entry.first_from(from_);
  for (; version && version->revision() < end_; version = entry.first_from({version->main, version->sub + 1})) {
    --visits_left_;
    changes_.push_back({version->main, version->sub, version->size_bytes});
    if (changes_.size() == 2 * max_changes_) {
      drop_latest();
    }
  }
}

/// Keeps the first `max_changes_` changes.
void RangeChanges::drop_latest() {
  if (changes_.size() > max_changes_) {
    const auto first_dropped = changes_.begin() + static_cast<std::ptrdiff_t>(max_changes_);
    std::ranges::nth_element(changes_, first_dropped, {}, &Change::revision);
    end_ = first_dropped->revision();
    changes_.resize(max_changes_);
  }
}

std::span<const RangeChanges::Change> RangeChanges::from(Revision at) const {
  return {std::ranges::lower_bound(changes_, at, {}, &Change::revision), changes_.end()};
}

}  // namespace quorate::etcd::store
