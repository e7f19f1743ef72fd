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
  std::uint64_t max_data_memory_bytes = 0;  ///< see HostConfig; 0: no limit

  /// True if a snapshot's state may be built beside a state of `current_bytes`. `total_bytes` is the memory of all
  /// states of the node, including those two. Freeing a small state first would gain too little.
  [[nodiscard]] bool fits_two_states(std::uint64_t current_bytes, std::uint64_t total_bytes) const {
    return max_data_memory_bytes == 0 || current_bytes <= max_data_memory_bytes / 16 ||
           total_bytes <= max_data_memory_bytes / 4 * 3;
  }
};

}  // namespace quorate::group
