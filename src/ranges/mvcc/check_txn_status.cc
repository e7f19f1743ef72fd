// Finds the status of a transaction at its primary key, and rolls it back if its lock has expired.

#include <algorithm>
#include <cstdint>
#include <utility>

#include "ranges/mvcc/lock_checks.h"
#include "ranges/mvcc/lock_expiry.h"
#include "ranges/mvcc/percolator.h"

namespace quorate::ranges::mvcc {
namespace {

Reply alive(const Workspace::Key& key, Action action) {
  Lock lock = key.head.lock_on(key.plain);
  for (const ByteView secondary : key.head.secondaries) {
    lock.secondaries.push_back(key.record.slice_of(secondary));
  }
  const std::uint64_t ttl_ms = std::max<std::uint64_t>(lock.ttl_ms, 1);  // clients take 0 to mean "rolled back"
  return {.locks = {std::move(lock)}, .ttl_ms = ttl_ms, .action = action};
}

Reply check_primary_lock(const CheckTxnStatus& request, Workspace::Key& key, Workspace& workspace) {
  Lock& lock = *key.head.lock;
  if (request.verifies_primary && key.head.primary != key.plain) {
    return failure(PrimaryMismatch{key.head.lock_on(key.plain)});
  }
  if (lock.is_async_commit && !request.forces_sync_commit) {
    return alive(key, Action::none);
  }
  if (is_expired(lock, request.current_ts)) {
    if (request.is_for_pessimistic_lock && lock.kind == Lock::Kind::pessimistic) {
      workspace.unlock(key);
      return {.action = Action::expired_unlocked};
    }
    workspace.roll_back(key, request.start_ts);
    return {.action = Action::expired_rolled_back};
  }
  // A read at kLatest is ordered before an uncommitted transaction, so it need not push min_commit_ts.
  const bool reads_latest = request.caller_start_ts == kLatest;
  if (!reads_latest && lock.min_commit_ts != 0 && lock.min_commit_ts <= request.caller_start_ts) {
    lock.min_commit_ts = request.caller_start_ts + 1;
    key.is_changed = true;
  }
  const bool is_pushed = reads_latest || (request.caller_start_ts != 0 && lock.min_commit_ts > request.caller_start_ts);
  return alive(key, is_pushed ? Action::min_commit_ts_pushed : Action::none);
}

}  // namespace

Reply check_txn_status(const CheckTxnStatus& request, Workspace& workspace, const GcState& gc_state) {
  Workspace::Key& key = workspace.at(request.primary);
  if (key.head.is_locked_by(request.start_ts)) {
    return check_primary_lock(request, key, workspace);
  }
  if (key.outcome) {
    return {.commit_ts = *key.outcome};
  }
  if (is_forgotten(key, request.start_ts, gc_state)) {
    return failure(BelowSafePoint{request.start_ts, gc_state.safe_point});
  }
  if (!request.rolls_back_if_missing) {
    return failure(TxnNotFound{request.primary, request.start_ts});
  }
  if (request.is_for_pessimistic_lock) {
    return {.action = Action::missing_ignored};
  }
  workspace.roll_back(key, request.start_ts);
  return {.action = Action::missing_rolled_back};
}

}  // namespace quorate::ranges::mvcc
