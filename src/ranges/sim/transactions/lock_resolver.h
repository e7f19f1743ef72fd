#pragma once
// Resolves a lock that blocks a client. Like client-go's LockResolver, it checks the primary, and then commits the
// lock, rolls it back, pushes its commit timestamp, or waits. For an expired async commit, it checks the secondary keys
// first, or leaves that to the server.

#include "ranges/sim/transactions/session.h"

namespace quorate::ranges::simulated {

struct LockConflict {
  mvcc::Lock lock{};
  Timestamp caller_ts = 0;
  /// For a reader: the resolver adds the transactions whose locks the reader may ignore or read through.
  mvcc::Snapshot* snapshot = nullptr;
  bool is_forced = false;  ///< for GC: roll back live transactions too
};

/// The lock of the first error; null if that error is not Locked, or if there is none.
[[nodiscard]] const mvcc::Lock* lock_in(const mvcc::Reply& reply);
/// Tries to resolve the conflicting lock. Calls `again` when the request that hit the lock is worth retrying.
void resolve_lock(Session& session, const LockConflict& conflict, const Action& again);

}  // namespace quorate::ranges::simulated
