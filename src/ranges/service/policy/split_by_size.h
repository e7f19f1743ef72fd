#pragma once
// Decides when a range splits because of its size, and when that size is measured. store/split_keys.h chooses the keys.
//
// A put does not know whether it replaces a value, so a range has only an estimate of its size. The exact size needs a
// scan (range_scanner.h), and scans must be rare.
// A value type, with one instance for each range that this node leads.

#include <cstdint>

#include "base/time.h"
#include "ranges/store/range_measurement.h"
#include "ranges/store/range_state.h"

namespace quorate::ranges {

class SplitBySize {
 public:
  /// `merge_max_bytes`: the size up to which a range may be merged.
  /// `write_pause`: how long a range that has changed only a little must go without writes before it is scanned.
  SplitBySize(std::uint64_t max_bytes, std::uint64_t merge_max_bytes, Duration write_pause)
      : max_bytes_(max_bytes), merge_max_bytes_(merge_max_bytes), write_pause_(write_pause) {}

  /// True if the range is probably too large, and must be scanned at once.
  [[nodiscard]] static bool has_outgrown(const RangeState& state, std::uint64_t max_bytes) {
    return state.size_bytes > max_bytes && state.changed_bytes > max_bytes / 8;
  }
  /// The time of the next scan; Instant::max() if none is needed. A scan is due before `not_before` only if the range
  /// has outgrown its size limit, if its estimate could prevent a merge, or if writes to it have paused.
  [[nodiscard]] Instant next_scan(const RangeState& state, Instant now, Instant not_before);
  /// The size that the parts of a split should have.
  [[nodiscard]] std::uint64_t part_bytes() const { return max_bytes_ / 2; }
  /// Evaluates the result of a scan. True if the range should split at Measurement::split_keys.
  [[nodiscard]] bool should_split(RangeId range, const Measurement& measurement);
  /// True if the range may be small enough for a merge, but overwrites have inflated its estimated size.
  [[nodiscard]] bool could_prevent_merge(const RangeState& state) const;

 private:
  std::uint64_t max_bytes_;
  std::uint64_t merge_max_bytes_;
  Duration write_pause_;
  std::uint64_t changed_bytes_ = 0;
  Instant changed_at_{};     ///< when RangeState::changed_bytes was last seen to change
  Instant scanned_at_{};     ///< when a scan was last due
  bool was_large_ = false;   ///< the last scan found the range too large for a merge
  bool is_one_key_ = false;  ///< the last scan found no split key: one key has nearly all versions
};

}  // namespace quorate::ranges
