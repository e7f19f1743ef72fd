#include "etcd/store/mvcc/obsolete_records.h"

#include <algorithm>
#include <iterator>

#include "base/assert.h"

namespace quorate::etcd::store {
namespace {

/// Records in older segments are erased one by one.
constexpr std::int64_t kMaxTrackedSegments = 1 << 20;
/// Bounds the time of one take().
constexpr std::int64_t kMaxSegmentsOfARange = 4096;
constexpr std::size_t kBytesOfASegment = 80;

}  // namespace

ObsoleteRecords::ObsoleteRecords(const ErasureOptions& options, std::int64_t revision) : options_(options) {
  QUORATE_ASSERT(options.segment_revisions >= 1 && options.segment_revisions <= 64, "a segment fits into its bitset",
                 options.segment_revisions);
  const std::int64_t end = std::max<std::int64_t>(revision, 0) / options.segment_revisions;
  first_tracked_ = std::max<std::int64_t>(end - kMaxTrackedSegments, 0);
  has_kept_record_.resize(static_cast<std::size_t>(end - first_tracked_));
}

void ObsoleteRecords::add(Revision at) {
  QUORATE_ASSERT(next_.empty() && !is_scanned_, "no record is added in the middle of the erasures", at.main);
  const auto [segment, is_new] = segments_.try_emplace(at.main / options_.segment_revisions);
  bytes_ += is_new ? kBytesOfASegment : 0;
  if (at.sub == 0) {
    segment->second.first_changes.set(static_cast<std::size_t>(at.main % options_.segment_revisions));
  } else {
    segment->second.later_changes.push_back(at);
    bytes_ += 2 * sizeof(Revision);  // a vector's spare capacity, and later its copy in `next_`
  }
}

void ObsoleteRecords::keep(std::int64_t main) {
  if (const std::int64_t at = main / options_.segment_revisions - first_tracked_;
      at >= 0 && at < std::ssize(has_kept_record_)) {
    has_kept_record_[static_cast<std::size_t>(at)] = true;
  }
}

bool ObsoleteRecords::may_erase_whole(std::int64_t segment) const {
  const std::int64_t at = segment - first_tracked_;
  const bool is_tracked = at >= 0 && at < std::ssize(has_kept_record_);
  return is_scanned_ && is_tracked && !has_kept_record_[static_cast<std::size_t>(at)];
}

ObsoleteRecords::Erasure ObsoleteRecords::take() {
  QUORATE_ASSERT(!empty(), "there is an erasure to take");
  const Erasure erasure = next_.empty() ? take_from_segments() : take_next();
  if (empty()) {
    bytes_ = 0;
  }
  return erasure;
}

ObsoleteRecords::Erasure ObsoleteRecords::take_from_segments() {
  const std::int64_t first = segments_.begin()->first;
  std::int64_t run_end = first;
  while (run_end - first < kMaxSegmentsOfARange && may_erase_whole(run_end)) {
    ++run_end;
  }
  const auto end = segments_.lower_bound(std::max(run_end, first + 1));
  std::size_t records = 0;
  for (auto at = segments_.begin(); at != end; ++at) {
    records += at->second.first_changes.count() + at->second.later_changes.size();
  }
  if (run_end > first && records >= options_.min_range_records) {
    const Erasure range{start_of(first), start_of(std::prev(end)->first + 1)};
    segments_.erase(segments_.begin(), end);
    return range;
  }
  for (auto at = segments_.begin(); at != end; at = segments_.erase(at)) {
    const auto& [number, segment] = *at;
    for (std::int64_t i = 0; i < options_.segment_revisions; ++i) {
      if (segment.first_changes.test(static_cast<std::size_t>(i))) {
        next_.push_back({start_of(number).main + i, 0});
      }
    }
    next_.insert(next_.end(), segment.later_changes.begin(), segment.later_changes.end());
  }
  std::ranges::sort(next_, std::ranges::greater());
  return take_next();
}

ObsoleteRecords::Erasure ObsoleteRecords::take_next() {
  const Erasure erasure{next_.back()};
  next_.pop_back();
  return erasure;
}

}  // namespace quorate::etcd::store
