#pragma once
// Which transaction waits for which, in the whole cluster. The directory's leader keeps it, to find deadlocks.
//
// Invariants:
//   1. The waits have no cycle, as far as a bounded search finds one: the wait that would close it is not added.
//   2. A wait counts only until its time is over, so a lost message leaves nothing behind.
//   3. Its bytes are bounded. A deadlock that it misses ends by the clients' time-outs.
// A value.

#include <cstddef>
#include <map>
#include <set>
#include <utility>
#include <vector>

#include "base/time.h"
#include "ranges/transactions/messages.h"

namespace quorate::ranges {

class WaitForGraph {
 public:
  using Id = std::pair<NodeId, CallId>;

  /// Replaces the wait with this id. If the new one would close a cycle, the result has that cycle. It begins with the
  /// holder's wait, and ends with `wait`. Of a very long cycle it has only the end.
  [[nodiscard]] std::vector<mvcc::Wait> add(const Id& id, mvcc::Wait wait, Instant now, Instant until);
  void remove(const Id& id);

 private:
  struct Edge {
    mvcc::Wait wait;
    Instant until;
  };
  [[nodiscard]] std::vector<mvcc::Wait> cycle_with(const mvcc::Wait& wait) const;

  std::map<Id, Edge> edges_;
  std::set<std::pair<mvcc::Timestamp, Id>> by_waiter_;
  std::set<std::pair<Instant, Id>> by_end_;
  std::size_t bytes_ = 0;
};

}  // namespace quorate::ranges
