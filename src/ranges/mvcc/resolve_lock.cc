// Commits or rolls back the locks of transactions whose outcome the caller knows.

#include <algorithm>
#include <utility>
#include <vector>

#include "ranges/mvcc/percolator.h"

namespace quorate::ranges::mvcc {

Reply resolve_lock(const ResolveLock& request, Workspace& workspace) {
  std::vector<Outcome> outcomes = request.outcomes;
  std::ranges::sort(outcomes, {}, [](const Outcome& one) { return std::pair(one.start_ts, one.commit_ts); });
  for (Workspace::Key& key : workspace.keys()) {
    const auto outcome = std::ranges::lower_bound(outcomes, key.locked_by, {}, &Outcome::start_ts);
    if (!key.head.lock || outcome == outcomes.end() || outcome->start_ts != key.locked_by) {
      continue;
    }
    if (outcome->commit_ts == 0) {
      workspace.roll_back(key, key.locked_by);
    } else if (key.head.lock->kind == Lock::Kind::pessimistic) {
      workspace.unlock(key);  // the transaction has committed without this key
    } else {
      workspace.commit(key, outcome->commit_ts);
    }
  }
  return {};
}

}  // namespace quorate::ranges::mvcc
