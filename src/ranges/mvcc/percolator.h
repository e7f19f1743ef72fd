#pragma once
// Percolator's rules for the writes of transactions, with TiKV's pessimistic locks, one-phase and async commit.
//
// Invariants:
//   1. The result depends only on the operation, the loaded records and the GcState. No rule reads a clock.
//   2. A transaction commits or rolls back each key at most once. A repeated request gets the same outcome, as long as
//      that outcome is stored.
//   3. If GC may have removed an outcome, no rule guesses it.
// Pure functions.

#include <vector>

#include "ranges/mvcc/gc_state.h"
#include "ranges/mvcc/reply.h"
#include "ranges/mvcc/workspace.h"

namespace quorate::ranges::mvcc {

struct Decision {
  Reply reply{};
  std::vector<Change> changes{};  ///< none if the reply has an error
};

/// Computes the reply and the record changes of a validated write, and updates `gc_state`. `workspace` must have loaded
/// the write's records. The caller handles EraseRange itself.
[[nodiscard]] Decision decide(const Operation& operation, Workspace& workspace, GcState& gc_state);

// ---- the rule of each write, for decide(). Each is in the file of its name, unless a comment names another file.
// A rule's changes to the workspace take effect only if the reply has no error.

[[nodiscard]] Reply prewrite(const Prewrite& request, Workspace& workspace, const GcState& gc_state);
[[nodiscard]] Reply commit(const Commit& request, Workspace& workspace, const GcState& gc_state);
[[nodiscard]] Reply rollback(const Rollback& request, Workspace& workspace, const GcState& gc_state);
[[nodiscard]] Reply cleanup(const Cleanup& request, Workspace& workspace, const GcState& gc_state);  // rollback.cc
[[nodiscard]] Reply check_txn_status(const CheckTxnStatus& request, Workspace& workspace, const GcState& gc_state);
[[nodiscard]] Reply check_secondary_locks(const CheckSecondaryLocks& request, Workspace& workspace,
                                          const GcState& gc_state);
[[nodiscard]] Reply txn_heartbeat(const TxnHeartbeat& request, Workspace& workspace);
[[nodiscard]] Reply resolve_lock(const ResolveLock& request, Workspace& workspace);
[[nodiscard]] Reply pessimistic_lock(const PessimisticLock& request, Workspace& workspace, const GcState& gc_state);
/// Releases a transaction's pessimistic locks. Defined in pessimistic_lock.cc.
[[nodiscard]] Reply pessimistic_rollback(const PessimisticRollback& request, Workspace& workspace);
[[nodiscard]] Reply gc(const RemoveGarbage& request, Workspace& workspace, GcState& gc_state);

}  // namespace quorate::ranges::mvcc
