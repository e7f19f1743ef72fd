#pragma once
// Finds old transaction locks in the ranges that this node leads, to report them to operators. A range's GcState only
// shows that an old lock may exist, so a scan must confirm it.
//
// Invariant: it scans one range at a time, and does not wake a range whose locks it already knows.
// Owned by Transactions, on the loop.

#include <cstdint>
#include <map>
#include <optional>
#include <vector>

#include "ranges/transactions/timestamp_oracle.h"

namespace quorate::ranges {

class OldLockMonitor {
 public:
  OldLockMonitor(TransactionContext& shared, const TimestampOracle& oracle) : shared_(shared), oracle_(oracle) {}

  /// Starts watching a range that may have locks.
  void watch(RangeId range);
  /// One lock older than `old_lock_after` for each range that this node leads and that has such a lock.
  [[nodiscard]] std::vector<OldLock> old_locks() const;

 private:
  struct Watched {
    mvcc::GcState scanned{};     ///< the GC state when the last scan began
    mvcc::Timestamp max_ts = 0;  ///< ScanLocks::max_ts of the last scan
    std::optional<mvcc::Lock> lock{};
    bool is_lock_requested = false;  ///< a lock was requested since the last tick, and may not be applied yet
  };

  void tick(std::uint64_t);
  void scan_after(RangeId last);
  void on_scanned(std::uint64_t range, const Reply& reply);
  void schedule_tick();

  TransactionContext& shared_;
  const TimestampOracle& oracle_;
  std::map<RangeId, Watched> watched_;
  bool is_scanning_ = false;
  env::Timer timer_{shared_.context.loop, Callback<>::to<&OldLockMonitor::tick>(this)};
};

}  // namespace quorate::ranges
