#include "ranges/mvcc/percolator.h"

#include <variant>

#include "base/match.h"

namespace quorate::ranges::mvcc {

Decision decide(const Operation& operation, Workspace& workspace, GcState& gc_state) {
  const auto rules =
      Match{[&](const Prewrite& one) { return prewrite(one, workspace, gc_state); },
            [&](const Commit& one) { return commit(one, workspace, gc_state); },
            [&](const Rollback& one) { return rollback(one, workspace, gc_state); },
            [&](const Cleanup& one) { return cleanup(one, workspace, gc_state); },
            [&](const CheckTxnStatus& one) { return check_txn_status(one, workspace, gc_state); },
            [&](const CheckSecondaryLocks& one) { return check_secondary_locks(one, workspace, gc_state); },
            [&](const TxnHeartbeat& one) { return txn_heartbeat(one, workspace); },
            [&](const ResolveLock& one) { return resolve_lock(one, workspace); },
            [&](const PessimisticLock& one) { return pessimistic_lock(one, workspace, gc_state); },
            [&](const PessimisticRollback& one) { return pessimistic_rollback(one, workspace); },
            [&](const RemoveGarbage& one) { return gc(one, workspace, gc_state); },
            [&](const RaiseSafePoints& one) {
              gc_state.raise_safe_points(one.txn_safe_point, one.safe_point);
              return Reply{.gc_state = gc_state};
            },
            [](const auto& /*read_or_erase_range*/) { return Reply(); }};
  Decision decision{std::visit(rules, operation)};
  if (decision.reply.errors.empty()) {
    decision.changes = workspace.take_changes(gc_state);
  }
  return decision;
}

}  // namespace quorate::ranges::mvcc
