#include "ranges/mvcc/rules.h"

#include <variant>

#include "base/match.h"

namespace quorate::ranges::mvcc {

Decision decide(const Operation& operation, Workspace& workspace, History& history) {
  const auto rules = Match{[&](const Prewrite& one) { return prewrite(one, workspace, history); },
                           [&](const Commit& one) { return commit(one, workspace, history); },
                           [&](const Rollback& one) { return rollback(one, workspace, history); },
                           [&](const Cleanup& one) { return cleanup(one, workspace, history); },
                           [&](const CheckStatus& one) { return check_txn_status(one, workspace, history); },
                           [&](const Heartbeat& one) { return txn_heartbeat(one, workspace); },
                           [&](const Resolve& one) { return resolve_lock(one, workspace); },
                           [&](const LockKeys& one) { return pessimistic_lock(one, workspace, history); },
                           [&](const Unlock& one) { return pessimistic_rollback(one, workspace); },
                           [&](const RemoveGarbage& one) { return gc(one, workspace, history); },
                           [&](const RaiseLimits& one) {
                             history.raise_limits(one.fence, one.safe_point);
                             return Reply{.history = history};
                           },
                           [](const auto& /*read_or_erase_range*/) { return Reply(); }};
  Decision decision{std::visit(rules, operation)};
  if (decision.reply.errors.empty()) {
    decision.changes = workspace.take_changes(history);
  }
  return decision;
}

}  // namespace quorate::ranges::mvcc
