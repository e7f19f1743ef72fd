#include "group/retention/log_retention.h"

#include <algorithm>

namespace quorate::group {
namespace {

/// Even a follower that keeps up lacks a few entries, however many groups share the log.
constexpr std::uint64_t kMinShareEntries = 64;
/// A snapshot costs more than as many bytes of log: the receiver holds two states, and an interruption wastes it.
constexpr std::uint64_t kSnapshotCostFactor = 2;

/// The snapshot of a large state takes minutes. If the log loses the writes of that time, another snapshot follows. So
/// the limit of entries grows with the state, up to the memory that node/memory_plan.h reserves for snapshots.
std::uint64_t entries_for_transfer(std::uint64_t share_entries, std::uint64_t snapshot_bytes) {
  constexpr std::uint64_t kSnapshotBytesPerEntry = 1024;
  constexpr std::uint64_t kMaxShares = 3;
  const std::uint64_t wanted = snapshot_bytes / kSnapshotBytesPerEntry;
  return wanted <= share_entries ? share_entries : std::min(wanted, kMaxShares * share_entries);
}

}  // namespace

LogSize retained_for(const LogHold& hold, const RetentionLimits& limits, LogUsage usage, std::uint64_t snapshot_bytes) {
  LogSize size;
  if (usage.is_full) {
    size.entries = std::max(limits.share.entries, std::min(kMinShareEntries, limits.absent_follower_entries));
    size.bytes = limits.share.bytes;
  }
  if (hold.reader == LogHold::Reader::connected_follower) {
    size.entries = entries_for_transfer(size.entries, snapshot_bytes);
    return size;  // with less, it could need one snapshot after another
  }
  if (hold.absence >= limits.max_absence || usage.has_low_space) {
    size.bytes = std::min(size.bytes, limits.tail_bytes);
  }
  if (hold.reader == LogHold::Reader::absent_follower) {  // unlike a backup, it loses nothing by a snapshot
    size.entries = std::min(size.entries, limits.absent_follower_entries);
    size.bytes = std::min(size.bytes, std::max(kSnapshotCostFactor * snapshot_bytes, limits.min_snapshot_cost_bytes));
  }
  return size;
}

}  // namespace quorate::group
