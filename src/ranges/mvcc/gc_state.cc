#include "ranges/mvcc/gc_state.h"

#include <algorithm>

namespace quorate::ranges::mvcc {

void GcState::add_lock(Timestamp start_ts) {
  ++locks;
  oldest_lock = earlier_of(oldest_lock, start_ts);
  newest_lock = std::max(newest_lock, start_ts);
}

void GcState::remove_lock() {
  if (locks <= 1) {
    locks = oldest_lock = newest_lock = 0;
  } else {
    --locks;
  }
}

void GcState::add_garbage(Timestamp point) {
  oldest_garbage = earlier_of(oldest_garbage, point);
  recent_garbage = earlier_of(recent_garbage, point);
}

void GcState::raise_safe_points(Timestamp new_txn_safe_point, Timestamp new_safe_point) {
  txn_safe_point = std::max({txn_safe_point, new_txn_safe_point, new_safe_point});
  if (new_safe_point <= safe_point) {
    return;
  }
  safe_point = new_safe_point;
  recent_garbage = 0;
  if (newest_lock < safe_point) {  // no lock is left; a split or an EraseRange can leave the count too high
    locks = oldest_lock = newest_lock = 0;
  } else if (newest_lock != kLatest) {  // unsafe recovery sets kLatest, as it may restore locks below the safe point
    oldest_lock = std::max(oldest_lock, safe_point);
  }
}

/// Records the end of the GC pass for the safe point `point`. `oldest_garbage` is kept above `point`, so that at most
/// one pass runs per safe point. Any garbage that this pass missed is collected after the safe point advances.
void GcState::end_pass(Timestamp point, Timestamp oldest_kept) {
  const Timestamp oldest = earlier_of(oldest_kept, recent_garbage);
  oldest_garbage = oldest == 0 ? 0 : std::max(oldest, point + 1);
}

void GcState::merge(const GcState& source) {
  txn_safe_point = std::max(txn_safe_point, source.txn_safe_point);
  safe_point = std::max(safe_point, source.safe_point);
  locks += source.locks;
  oldest_lock = earlier_of(oldest_lock, source.oldest_lock);
  newest_lock = std::max(newest_lock, source.newest_lock);
  oldest_garbage = earlier_of(oldest_garbage, source.oldest_garbage);
}

}  // namespace quorate::ranges::mvcc
