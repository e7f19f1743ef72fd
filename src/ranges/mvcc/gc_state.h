#pragma once
// The limits of a transactional range, and bounds for its locks and old versions that need no scan.
//
// Invariants:
//   1. The fence and the safe point never fall, and the fence is at least the safe point.
//   2. The other fields are bounds: they may show locks and garbage that are not there, but never hide any.
//   3. The parts of a split inherit all of it. A merge keeps the higher limits and the wider bounds.
// A value, and part of the range's replicated state.

#include <cstdint>

#include "ranges/mvcc/timestamp.h"

namespace quorate::ranges::mvcc {

struct GcState {
  Timestamp txn_safe_point = 0;        ///< a transaction that began below it gets no new lock
  Timestamp safe_point = 0;   ///< reads below it are refused, because versions may be missing
  std::uint64_t locks = 0;    ///< there are at most so many
  Timestamp oldest_lock = 0;  ///< no lock began before it; 0 without locks
  Timestamp newest_lock = 0;  ///< no lock began after it; 0 without locks
  /// The lowest safe point at which a record can be removed; 0: there is no such record.
  Timestamp oldest_garbage = 0;
  /// Like `oldest_garbage`, for what was written since the safe point rose. A pass under way may miss those records.
  Timestamp recent_garbage = 0;

  [[nodiscard]] bool may_have_locks_below(Timestamp ts) const { return locks != 0 && oldest_lock < ts; }
  [[nodiscard]] bool may_have_garbage_at(Timestamp point) const {
    return oldest_garbage != 0 && oldest_garbage <= point;
  }

  void add_lock(Timestamp start_ts);
  void remove_lock();
  /// A record was written that can be removed from the safe point `point` on; 0: never.
  void add_garbage(Timestamp point);
  void raise_safe_points(Timestamp new_txn_safe_point, Timestamp new_safe_point);
  /// A pass at the safe point `point` has ended.
  void end_pass(Timestamp point, Timestamp oldest_kept);
  /// The range has got the keys of `source`.
  void merge(const GcState& source);

  friend bool operator==(const GcState&, const GcState&) = default;
};

}  // namespace quorate::ranges::mvcc
