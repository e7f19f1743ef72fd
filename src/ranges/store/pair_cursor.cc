#include "ranges/store/pair_cursor.h"

#include <algorithm>

#include "ranges/store/record_format.h"

namespace quorate::ranges {

bool PairCursor::settle(bool may_wait) const {
  constexpr std::size_t kStepsOnTheLoop = 512;
  while (!at_.is_settled) {
    if (filter_.limit == 0) {
      at_.key = {};
      break;
    }
    const auto needs_disk = [&] { return has_stored_ && !stored_->is_cached(); };
    if (!may_wait && (++at_.steps > kStepsOnTheLoop || needs_disk())) {
      return false;
    }
    peek_next_key();
    if (at_.key.empty()) {
      break;
    }
    const std::optional<records::Value> value = records::decode_value(at_.value);
    if (!value && !at_.uses_change) {
      at_.is_malformed = true;
      at_.key = {};
      break;
    }
    if (value && !(filter_.now && value->is_expired(*filter_.now))) {
      at_.value.remove_suffix(filter_.keys_only ? value->bytes.size() : 0);
      break;
    }
    pass_key();
  }
  at_.is_settled = true;
  return true;
}

void PairCursor::peek_next_key() const {
  at_.uses_stored = has_stored_ && stored_->valid();
  at_.uses_change = at_.change < changes_end_;
  if (at_.uses_stored && at_.uses_change) {
    const int order = changes_[at_.change].key.view().compare(stored_->key());
    at_.uses_change = order == 0 || (order > 0) == filter_.is_backward;
    at_.uses_stored = order == 0 || !at_.uses_change;
  }
  if (at_.uses_change) {
    at_.key = changes_[at_.change].key.view();
    at_.value = changes_[at_.change].value.view();
  } else if (at_.uses_stored) {
    at_.key = stored_->key();
    at_.value = stored_->value();
  } else {
    at_.key = ByteView();
    at_.value = ByteView();
  }
}

void PairCursor::pass_key() const {
  if (at_.uses_stored) {
    stored_->next();
  }
  at_.change += at_.uses_change ? 1 : 0;
  at_.is_settled = false;
}

void PairCursor::next() {
  --filter_.limit;
  pass_key();
}

void PairCursor::jump_to(const env::Selection::Interval& interval) {
  const auto place_of = [this](ByteView key) {
    const auto at = std::ranges::lower_bound(changes_, key, {}, [](const Change& change) { return change.key.view(); });
    return static_cast<std::size_t>(at - changes_.begin());
  };
  at_.is_settled = false;
  at_.change = place_of(interval.from);
  changes_end_ = place_of(interval.to.empty() ? interval.from + '\0' : interval.to);
  const auto around = std::ranges::upper_bound(selected_, interval.from, {}, &env::Selection::Interval::to);
  has_stored_ = around != selected_.end() && around->from <= interval.from;
  if (has_stored_) {
    stored_->jump_to(interval);
  }
}

Status PairCursor::status() const {
  return at_.is_malformed ? fail(ErrorCode::corrupt, "the record of a pair has no time of expiry") : stored_->status();
}

}  // namespace quorate::ranges
