// Extends the TTL of a primary lock, so that others do not roll back a long transaction.

#include <algorithm>

#include "ranges/mvcc/lock_checks.h"
#include "ranges/mvcc/percolator.h"

namespace quorate::ranges::mvcc {

Reply txn_heartbeat(const TxnHeartbeat& request, Workspace& workspace) {
  Workspace::Key& key = workspace.at(request.primary);
  if (!key.head.is_locked_by(request.start_ts)) {
    return failure(TxnNotFound{request.primary, request.start_ts});
  }
  Lock& lock = *key.head.lock;
  lock.ttl_ms = std::max(lock.ttl_ms, request.ttl_ms);
  if (lock.min_commit_ts != 0 && !lock.is_async_commit) {
    lock.min_commit_ts = std::max(lock.min_commit_ts, request.min_commit_ts);
  }
  key.is_changed = true;
  return {.ttl_ms = lock.ttl_ms};
}

}  // namespace quorate::ranges::mvcc
