#pragma once
// Limits for the work and the memory of one replica. A value type.

#include <cstddef>
#include <cstdint>

#include "group/replica/write_throttle.h"
#include "group/retention/log_retention.h"
#include "group/snapshot_limits.h"

namespace quorate::group {

struct ReplicaLimits {
  /// Limit for the bytes of proposals that are not applied yet; more are refused. All replicas of the node share this
  /// limit. A replica that uses less than its equal share may still propose when the others have reached the limit.
  std::size_t max_uncommitted_bytes = 64U << 20;
  std::size_t uncommitted_share_bytes = 64U << 20;
  std::size_t max_attached_bytes = 1U << 20;  ///< maximum payload bytes per message; at least one entry is sent
  std::size_t max_parked_sends = 256;         ///< maximum sends queued per peer while entries are read from disk
  std::size_t slice_entries = 1024;           ///< maximum entries applied per loop iteration, to not delay heartbeats
  std::size_t slice_bytes = 4U << 20;         ///< maximum payload bytes applied in one loop iteration
  std::uint64_t slice_work = 2048;            ///< maximum Work in one loop iteration; SliceWork adjusts it
  Duration slice_time = std::chrono::milliseconds(4);  ///< the target duration of one apply slice
  /// If at least this many committed entries wait, applying them is postponed to the next loop iteration. The messages
  /// and the log write of the current iteration then go out first, so the other nodes and the disk can work while this
  /// node applies.
  std::uint64_t postponed_entries = 8;
  RetentionLimits retention;
  WriteThrottleLimits throttle;
  SnapshotLimits snapshots;
};

}  // namespace quorate::group
