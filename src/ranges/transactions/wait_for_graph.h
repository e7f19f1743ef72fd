#pragma once
// The cluster-wide wait-for graph. The range table's leader maintains it to detect deadlocks.
//
// Invariants:
//   1. The graph has no cycle that a bounded search can find: a wait that would close one is not added.
//   2. A wait expires at its deadline, so a lost message leaves nothing behind.
//   3. Its memory is bounded. A missed deadlock is broken by the clients' timeouts.
// A plain value type.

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

  /// Adds `wait`, replacing any wait with the same id. If it would close a cycle, returns the cycle instead. The cycle
  /// begins with the holder's wait, and ends with `wait`. A very long cycle is truncated to its last waits.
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
