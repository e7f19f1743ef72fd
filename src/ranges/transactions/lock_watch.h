#pragma once
// Finds old locks in the ranges that this node leads, for operators. A range's History only says that there may be one,
// so a scan must confirm it.
//
// Invariant: it scans one range at a time, and wakes none whose locks it knows already.
// Owned by Transactions, on the loop.

#include <cstdint>
#include <map>
#include <optional>
#include <vector>

#include "ranges/transactions/oracle.h"

namespace quorate::ranges {

class LockWatch {
 public:
  LockWatch(Shared& shared, const Oracle& oracle) : shared_(shared), oracle_(oracle) {}

  /// The range may have locks from now on.
  void watch(RangeId range);
  /// See Transactions.
  [[nodiscard]] std::vector<OldLock> old_locks() const;

 private:
  struct Watched {
    mvcc::History scanned{};     ///< when the last scan began
    mvcc::Timestamp max_ts = 0;  ///< of that scan
    std::optional<mvcc::Lock> lock{};
    bool is_asked_for_lock = false;  ///< since the last look; that lock may not be there yet
  };

  void look(std::uint64_t);
  void scan_after(RangeId last);
  void on_scanned(std::uint64_t range, const Reply& reply);
  void look_later();

  Shared& shared_;
  const Oracle& oracle_;
  std::map<RangeId, Watched> watched_;
  bool is_scanning_ = false;
  env::Timer timer_{shared_.context.loop, Callback<>::to<&LockWatch::look>(this)};
};

}  // namespace quorate::ranges
