#include "etcd/store/store_stats.h"

namespace quorate::etcd::store {

void ApplyCounts::on_time(Duration took, Duration slow, StoreStats& stats) {
  unfinished_ += took;
  if (total_ == 0) {
    return;
  }
  const Duration average = unfinished_ / total_;
  for (std::size_t i = 0; i < counts_.size(); ++i) {
    if (const std::uint32_t count = std::exchange(counts_[i], 0); count > 0) {
      const std::pair key(static_cast<CommandKind>(i / 2), i % 2 == 1);
      stats.apply_times.try_emplace(key, kApplyTimeBounds).first->second.add(average, count);
      stats.slow_commands += average > slow ? count : 0;
    }
  }
  total_ = 0;
  unfinished_ = {};
}

}  // namespace quorate::etcd::store
