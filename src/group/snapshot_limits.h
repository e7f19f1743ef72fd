#pragma once
// The host's configurable limits for snapshot transfers, and for their pacing.

#include <cstddef>
#include <cstdint>

#include "base/time.h"

namespace quorate::group {

/// See transfer_pacer.h.
struct PacingLimits {
  std::size_t slice_bytes = 64U << 10;
  std::uint32_t min_bytes_per_second = 32U << 20;
  std::uint32_t usual_lag_bytes = 1U << 20;  ///< entries this close to the end of the log are never paced
};

struct SnapshotLimits {
  std::size_t chunk_bytes = 256U << 10;                    ///< record bytes per chunk; a chunk has at least one record
  std::uint32_t window_chunks = 16;                        ///< maximum chunks in the sender's memory or in flight
  Duration repeat_after = std::chrono::milliseconds(500);  ///< retry after this long without a response
  Duration stall_timeout = std::chrono::seconds(10);       ///< give up after this long without progress
  Duration report_interval = std::chrono::seconds(10);     ///< interval of progress reports in the log
  /// Maximum number of concurrent range snapshots per node, in each direction. Further ones wait.
  std::uint32_t at_once = 4;
  PacingLimits pacing{};
};

}  // namespace quorate::group
