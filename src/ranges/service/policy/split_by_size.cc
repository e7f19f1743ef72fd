#include "ranges/service/policy/split_by_size.h"

#include <algorithm>
#include <utility>

namespace quorate::ranges {

Instant SplitBySize::next_scan(const RangeState& state, Instant now, Instant not_before) {
  if (std::exchange(changed_bytes_, state.changed_bytes) != state.changed_bytes) {
    changed_at_ = now;
  }
  const Instant after_pause = changed_at_ + write_pause_;
  Instant due = has_outgrown(state, max_bytes_) ? now : Instant::max();
  if (state.changed_bytes > state.size_bytes / 8) {
    due = std::min(due, after_pause);
  }
  // After large changes, scan even if the writes never pause.
  if (state.changed_bytes > std::max(max_bytes_ / 4, state.size_bytes / 2)) {
    due = std::min(due, not_before);
  }
  // The range is still too large, for example because its last split has failed.
  if (state.size_bytes > max_bytes_ && !(is_one_key_ && state.changed_bytes == 0)) {
    due = std::min(due, std::max(after_pause, not_before));
  }
  if (could_prevent_merge(state)) {
    constexpr int kMaxScansPerPause = 5;
    due = std::min(due, std::max(now, scanned_at_ + write_pause_ / kMaxScansPerPause));
  }
  if (due <= now) {
    scanned_at_ = now;
  }
  return due;
}

/// A merge is refused if the estimates exceed its limit (see Seal), and overwrites inflate them. So a range that may be
/// small enough is scanned well before that.
bool SplitBySize::could_prevent_merge(const RangeState& state) const {
  constexpr std::uint64_t kBytesWorthAScan = 64U << 10;
  const bool may_be_small = state.size_bytes <= merge_max_bytes_ + (was_large_ ? 0 : state.changed_bytes);
  return may_be_small && state.changed_bytes > std::max(merge_max_bytes_ / 2, kBytesWorthAScan);
}

bool SplitBySize::should_split(RangeId range, const Measurement& measurement) {
  was_large_ = measurement.measured.size_bytes > merge_max_bytes_;
  is_one_key_ = kind_of(range) == KeySpaceKind::transactional && measurement.split_keys.empty();
  return measurement.measured.size_bytes > max_bytes_ && !measurement.split_keys.empty();
}

}  // namespace quorate::ranges
