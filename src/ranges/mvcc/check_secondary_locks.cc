// Finds out whether an async commit has prewritten its secondary keys. If one is missing, makes sure that it stays so.

#include <algorithm>

#include "ranges/mvcc/lock_checks.h"
#include "ranges/mvcc/percolator.h"

namespace quorate::ranges::mvcc {

Reply check_secondary_locks(const CheckSecondaryLocks& request, Workspace& workspace, const GcState& gc_state) {
  const auto decided =
      std::ranges::find_if(workspace.keys(), [](const Workspace::Key& key) { return key.outcome.has_value(); });
  if (decided != workspace.keys().end()) {
    return {.commit_ts = *decided->outcome};
  }
  Reply reply;
  for (Workspace::Key& key : workspace.keys()) {
    if (is_forgotten(key, request.start_ts, gc_state)) {
      return failure(BelowSafePoint{request.start_ts, gc_state.safe_point});
    }
    if (!is_prewritten(key, request.start_ts)) {
      workspace.roll_back(key, request.start_ts);
      return {};
    }
    reply.locks.push_back(key.head.lock_on(key.plain));
  }
  return reply;
}

}  // namespace quorate::ranges::mvcc
