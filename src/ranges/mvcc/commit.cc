// The second phase of a commit: turns the transaction's locks into versions (Percolator, section 2.2).

#include <algorithm>

#include "ranges/mvcc/lock_checks.h"
#include "ranges/mvcc/percolator.h"

namespace quorate::ranges::mvcc {

Reply commit(const Commit& request, Workspace& workspace, const GcState& gc_state) {
  Reply reply{.commit_ts = request.commit_ts};
  for (Workspace::Key& key : workspace.keys()) {
    const Head& head = key.head;
    if (is_prewritten(key, request.start_ts)) {
      const Timestamp min = std::max(head.lock->min_commit_ts, head.last.commit_ts + 1);
      if (request.commit_ts < min) {
        return failure(CommitTsExpired{Buffer::copy_of(key.plain), request.start_ts, request.commit_ts, min});
      }
      workspace.commit(key, request.commit_ts);
    } else if (key.outcome.value_or(0) != 0) {
      reply.commit_ts = *key.outcome;
    } else if (is_forgotten(key, request.start_ts, gc_state)) {
      return failure(BelowSafePoint{request.start_ts, gc_state.safe_point});
    } else {
      return failure(LockNotFound{Buffer::copy_of(key.plain), request.start_ts});
    }
  }
  return reply;
}

}  // namespace quorate::ranges::mvcc
