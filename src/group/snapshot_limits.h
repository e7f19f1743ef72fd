#pragma once
// The host's configurable limits for snapshot transfers, and for their pacing.

#include <cstddef>
#include <cstdint>

#include "base/time.h"

namespace quorate::group {

/// See transfer_pacer.h.
struct PacingLimits {
  std::size_t slice_bytes = 64U << 10;
  std::uint32_t min_bytes_per_second = 32U << 20;  ///< the rate that env::kMinShare of a core allows
  std::uint32_t usual_lag_bytes = 1U << 20;        ///< entries this close to the end of the log are never paced
};

struct SnapshotLimits {
  std::size_t chunk_bytes = 256U << 10;  ///< record bytes per chunk; a chunk has at least one record
  std::uint32_t window_chunks = 16;  ///< maximum chunks in the sender's memory or in flight; see far_window_chunks()
  Duration repeat_after = std::chrono::milliseconds(500);  ///< ask the receiver after this long without a response
  Duration stall_timeout = std::chrono::seconds(10);       ///< give up on a connected peer that is silent for this long
  Duration report_interval = std::chrono::seconds(10);     ///< interval of progress reports in the log
  /// Maximum number of concurrent range snapshots per node, in each direction. Further ones wait.
  std::uint32_t at_once = 4;
  PacingLimits pacing{};
  std::uint64_t max_data_memory_bytes = 0;  ///< see HostConfig; 0: no limit

  /// The window for a long round trip. It leaves a quarter of the link's queue for bulk data to entries.
  [[nodiscard]] std::uint32_t far_window_chunks() const { return 3 * window_chunks; }
  /// The longest outage, or stall of the receiver's engine, that a transfer survives. Either must not waste a large
  /// transfer, but the sender pins a view and keeps its log meanwhile.
  [[nodiscard]] Duration max_pause() const { return 6 * stall_timeout; }

  /// True if a snapshot's state may be built beside a state of `current_bytes`. `total_bytes` is the memory of all
  /// states of the node, including those two. Freeing a small state first would gain too little.
  [[nodiscard]] bool fits_two_states(std::uint64_t current_bytes, std::uint64_t total_bytes) const {
    return max_data_memory_bytes == 0 || current_bytes <= max_data_memory_bytes / 16 ||
           total_bytes <= max_data_memory_bytes / 4 * 3;
  }
};

}  // namespace quorate::group
