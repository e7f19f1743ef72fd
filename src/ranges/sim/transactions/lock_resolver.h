#pragma once
// A client meets another transaction's lock. As client-go's ClientLockResolver, it asks the primary, and then
// commits the lock, rolls it back, pushes its commit, or waits.

#include "ranges/sim/transactions/session.h"

namespace quorate::ranges::simulated {

struct LockConflict {
  mvcc::Lock lock{};
  Timestamp caller_ts = 0;
  mvcc::Snapshot* snapshot = nullptr;  ///< a reader's: it learns which locks it may ignore or read
  bool is_forced = false;              ///< before a safe point: a transaction that is alive is rolled back too
};

/// The lock of the first error; null if that is no Locked, or if there is none.
[[nodiscard]] const mvcc::Lock* lock_in(const mvcc::Reply& reply);
/// Calls `again` when the request that has met the lock is worth repeating.
void resolve_lock(Session& session, const LockConflict& conflict, const Action& again);

}  // namespace quorate::ranges::simulated
