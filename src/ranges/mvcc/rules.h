#pragma once
// Percolator's rules for the writes of transactions, with TiKV's pessimistic locks and one-phase commit.
//
// Invariants:
//   1. The result depends only on the operation, the loaded records and the History. No rule reads a clock.
//   2. A transaction ends on a key at most once. While its outcome is kept, a repeated request finds it.
//   3. Where an outcome may be removed already, no rule guesses it.
// Pure functions.

#include <vector>

#include "ranges/mvcc/history.h"
#include "ranges/mvcc/reply.h"
#include "ranges/mvcc/workspace.h"

namespace quorate::ranges::mvcc {

struct Decision {
  Reply reply{};
  std::vector<Change> changes{};  ///< none if the reply has an error
};

/// Decides a valid write, whose records `workspace` has loaded, and updates `history`. The caller does an EraseRange.
[[nodiscard]] Decision decide(const Operation& operation, Workspace& workspace, History& history);

// ---- the rule of each write, for decide(). Each is in the file of its name, unless a comment names another file.
// Changes in the workspace count only if the reply has no error.

[[nodiscard]] Reply prewrite(const Prewrite& request, Workspace& workspace, const History& history);
[[nodiscard]] Reply commit(const Commit& request, Workspace& workspace, const History& history);
[[nodiscard]] Reply rollback(const Rollback& request, Workspace& workspace, const History& history);
[[nodiscard]] Reply cleanup(const Cleanup& request, Workspace& workspace, const History& history);  // rollback.cc
[[nodiscard]] Reply check_txn_status(const CheckStatus& request, Workspace& workspace, const History& history);
[[nodiscard]] Reply txn_heartbeat(const Heartbeat& request, Workspace& workspace);
[[nodiscard]] Reply resolve_lock(const Resolve& request, Workspace& workspace);
[[nodiscard]] Reply pessimistic_lock(const LockKeys& request, Workspace& workspace, const History& history);
[[nodiscard]] Reply pessimistic_rollback(const Unlock& request, Workspace& workspace);  // pessimistic_lock.cc
[[nodiscard]] Reply gc(const RemoveGarbage& request, Workspace& workspace, History& history);

}  // namespace quorate::ranges::mvcc
