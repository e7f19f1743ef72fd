#pragma once
// Counters of a store since the node started, for /metrics. Operations in transactions count too, as in etcd.

#include <cstdint>
#include <map>
#include <utility>

#include "base/assert.h"
#include "base/histogram.h"
#include "etcd/store/command.h"

namespace quorate::etcd::store {

/// Histogram bucket bounds for apply latencies, in nanoseconds: 0.1 ms to 52 s.
inline constexpr auto kApplyTimeBounds = doubling_bounds<20>(100'000);

struct StoreStats {
  std::uint64_t ranges = 0;
  std::uint64_t puts = 0;
  std::uint64_t deletes = 0;
  std::uint64_t txns = 0;  ///< transactions with at least two operations
  std::uint64_t put_bytes = 0;
  std::uint64_t compacted_records = 0;
  std::uint64_t history_records = 0;      ///< records read for watchers that catch up, whether they are events or not
  std::int64_t saved_index_revision = 0;  ///< 0 if the store has no saved index
  std::uint64_t start_read_bytes = 0;     ///< size of the revision records read at startup
  std::uint64_t slow_commands = 0;        ///< commands that took longer than StoreOptions::slow_command
  /// Apply latencies by command kind and success. The commands of a loop iteration are timed together, and each is
  /// recorded with the average.
  std::map<std::pair<CommandKind, bool>, Histogram> apply_times;
};

/// Commands are timed in batches. This class counts the applied commands of a batch until on_time() supplies the
/// batch's duration.
class ApplyCounts {
 public:
  void add(CommandKind kind, bool succeeded) {
    QUORATE_ASSERT(static_cast<std::size_t>(kind) < kKinds, "there is room for every kind", static_cast<int>(kind));
    ++counts_[2 * static_cast<std::size_t>(kind) + (succeeded ? 1 : 0)];
    ++total_;
  }
  /// Records latencies for the commands that finished since the last call, which together took `took`. If no command
  /// finished, the time is carried over to the next call.
  void on_time(Duration took, Duration slow, StoreStats& stats);

 private:
  static constexpr std::size_t kKinds = 16;
  std::array<std::uint32_t, 2 * kKinds> counts_{};
  std::uint32_t total_ = 0;
  Duration unfinished_{};
};

}  // namespace quorate::etcd::store
