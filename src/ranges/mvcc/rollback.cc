// Rolls a transaction back on some keys. Each key keeps a rollback record, which refuses a late prewrite.

#include "ranges/mvcc/lock_checks.h"
#include "ranges/mvcc/lock_expiry.h"
#include "ranges/mvcc/percolator.h"

namespace quorate::ranges::mvcc {
namespace {

/// Rolls back the transaction on one key. If it has already committed the key, sets Reply::commit_ts instead.
Reply roll_back_key(Workspace::Key& key, Timestamp start_ts, Workspace& workspace, const GcState& gc_state) {
  if (is_forgotten(key, start_ts, gc_state)) {
    return failure(BelowSafePoint{start_ts, gc_state.safe_point});
  }
  if (!key.outcome) {
    workspace.roll_back(key, start_ts);
  }
  return {.commit_ts = key.outcome.value_or(0)};
}

}  // namespace

Reply rollback(const Rollback& request, Workspace& workspace, const GcState& gc_state) {
  for (Workspace::Key& key : workspace.keys()) {
    const Reply reply = roll_back_key(key, request.start_ts, workspace, gc_state);
    if (!reply.errors.empty()) {
      return reply;
    }
    if (reply.commit_ts != 0) {
      return failure(AlreadyCommitted{Buffer::copy_of(key.plain), request.start_ts, reply.commit_ts});
    }
  }
  return {};
}

Reply cleanup(const Cleanup& request, Workspace& workspace, const GcState& gc_state) {
  Workspace::Key& key = workspace.at(request.key);
  if (key.head.is_locked_by(request.start_ts)) {
    const Lock& lock = *key.head.lock;
    const bool may_be_committed = lock.is_async_commit;
    if (may_be_committed || (request.current_ts != 0 && !is_expired(lock, request.current_ts))) {
      return failure(Locked{key.head.lock_on(key.plain)});
    }
  }
  return roll_back_key(key, request.start_ts, workspace, gc_state);
}

}  // namespace quorate::ranges::mvcc
