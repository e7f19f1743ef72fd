#pragma once
// The safe points of a transactional range, and bounds on its locks and old versions that are known without a scan.
//
// Invariants:
//   1. safe_point <= txn_safe_point, and neither ever decreases.
//   2. The other fields are conservative: they may overstate locks and garbage, but never understate them.
//   3. The parts of a split inherit the whole state. A merge keeps the higher safe points and the wider bounds.
// A value, and part of the range's replicated state.

#include <cstdint>

#include "ranges/mvcc/timestamp.h"

namespace quorate::ranges::mvcc {

struct GcState {
  Timestamp txn_safe_point = 0;  ///< a transaction with a lower start_ts cannot take new locks
  Timestamp safe_point = 0;      ///< reads at a lower timestamp are rejected: GC may have removed versions
  std::uint64_t locks = 0;       ///< upper bound on the number of locks
  Timestamp oldest_lock = 0;     ///< lower bound on the start_ts of all locks; 0 if there are no locks
  Timestamp newest_lock = 0;     ///< upper bound on the start_ts of all locks; 0 if there are no locks
  /// The lowest safe point at which a record can be removed; 0: there is no such record.
  Timestamp oldest_garbage = 0;
  /// Like `oldest_garbage`, for the records written since the safe point advanced. A GC pass in progress may miss them.
  Timestamp recent_garbage = 0;

  [[nodiscard]] bool may_have_locks_below(Timestamp ts) const { return locks != 0 && oldest_lock < ts; }
  [[nodiscard]] bool may_have_garbage_at(Timestamp point) const {
    return oldest_garbage != 0 && oldest_garbage <= point;
  }

  void add_lock(Timestamp start_ts);
  void remove_lock();
  /// Accounts for a new record that becomes garbage at the safe point `point`; 0 means never.
  void add_garbage(Timestamp point);
  void raise_safe_points(Timestamp new_txn_safe_point, Timestamp new_safe_point);
  /// Updates `oldest_garbage` at the end of a GC pass that ran at the safe point `point`.
  void end_pass(Timestamp point, Timestamp oldest_kept);
  /// Merges in the state of an absorbed range.
  void merge(const GcState& source);

  friend bool operator==(const GcState&, const GcState&) = default;
};

}  // namespace quorate::ranges::mvcc
