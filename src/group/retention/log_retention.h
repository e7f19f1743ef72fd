#pragma once
// The rule for how much of a group's log is kept once the engine has stored its effects.
//
// Each follower and backup has a hold on the entries that it lacks. The rule gives each hold the longest suffix of the
// log that it may keep. Safety never depends on it: a reader that needs more starts again from a snapshot.
// Pure functions. Reasons: docs/internals/design/storage.md#log-retention.

#include <cstdint>

#include "base/ids.h"
#include "base/time.h"

namespace quorate::group {

/// The memory that the log's index takes for each entry.
inline constexpr std::uint64_t kMemoryPerEntryBytes = 64;

struct LogSize {
  std::uint64_t entries = UINT64_MAX;
  std::uint64_t bytes = UINT64_MAX;
  friend bool operator==(const LogSize&, const LogSize&) = default;
};

struct LogHold {
  enum class Reader : std::uint8_t { connected_follower, absent_follower, backup };
  Reader reader = Reader::connected_follower;
  LogIndex after{};    ///< the reader has at least the entries up to here
  Duration absence{};  ///< the time since the last message
};

/// One group's part of the limits in HostConfig.
struct RetentionLimits {
  Duration max_absence = Duration::max();
  LogSize share{};  ///< applies only while the node's log is full, so one busy group can use all of it
  /// This much is too little to be worth releasing, because the log keeps as much in spare segments.
  std::uint64_t tail_bytes = UINT64_MAX;
  std::uint64_t min_snapshot_cost_bytes = UINT64_MAX;  ///< even a small snapshot costs flushes and round trips
  std::uint64_t absent_follower_entries = UINT64_MAX;
};

/// The state of the log that all groups of a node share.
struct LogUsage {
  bool is_full = false;        ///< the log has reached its limit of bytes or entries
  bool has_low_space = false;  ///< see is_space_low()
};

/// `snapshot_bytes` is the size of the group's state.
[[nodiscard]] LogSize retained_for(const LogHold& hold, const RetentionLimits& limits, LogUsage usage,
                                   std::uint64_t snapshot_bytes);

}  // namespace quorate::group
