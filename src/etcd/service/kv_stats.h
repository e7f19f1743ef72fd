#pragma once
// Counters of one group's key-value service since the node started, for /metrics.

#include <cstdint>

#include "base/histogram.h"
#include "service/request_stats.h"

namespace quorate::etcd {

/// Histogram bucket bounds for lease TTLs, in seconds: 1 s to 97 days.
inline constexpr auto kLeaseTtlBounds = doubling_bounds<24>(1);
/// Histogram bucket bounds for `index_pauses`, in nanoseconds: 0.5 ms to 4.1 s.
inline constexpr auto kIndexPauseBounds = doubling_bounds<14>(500'000);
/// Histogram bucket bounds for `compaction_pauses`, in nanoseconds: 1 ms to 4.1 s.
inline constexpr auto kCompactionPauseBounds = doubling_bounds<13>(1'000'000);
/// Histogram bucket bounds for whole compactions, in nanoseconds: 0.1 s to 819 s.
inline constexpr auto kCompactionBounds = doubling_bounds<14>(100'000'000);

struct KvStats : service::RequestStats {
  std::uint64_t leases_granted = 0;
  std::uint64_t leases_revoked = 0;
  Histogram lease_ttls{kLeaseTtlBounds};
  std::uint64_t events_sent = 0;  ///< events sent to this node's watchers
  /// Durations of compaction slices, during which this group does nothing else. etcd has two such metrics; here they
  /// get the same values, because one slice removes versions from both the index and the records.
  Histogram index_pauses{kIndexPauseBounds};
  Histogram compaction_pauses{kCompactionPauseBounds};
  Histogram compactions{kCompactionBounds};  ///< time from applying a Compact to removing its last record
  std::int64_t last_compaction_ms = 0;       ///< Unix time at which the last compaction finished; 0 if none has
};

}  // namespace quorate::etcd
