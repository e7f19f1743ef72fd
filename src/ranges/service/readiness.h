#pragma once
// Decides whether this node is ready, with respect to ranges. Scripts that replace nodes wait for readiness.
//
// Invariants:
//   1. A node is not ready while it lacks the data of a range of which it is a voter.
//   2. A new node is not ready while a range has a voter that is down or removed.
//   3. A new node is not ready while the groups that span all nodes may need its vote, and it has none.
//   4. A node is new until it has once seen neither of these.
//   5. No other problem on other nodes makes it unready, so a rolling restart cannot deadlock.
// Owned by the key space, on the loop.

#include <cstddef>
#include <string>

#include "ranges/service/cluster_view.h"

namespace quorate::ranges {

class Readiness {
 public:
  Readiness(const Context& context, const RangeTable& range_table, const ClusterView& cluster)
      : context_(context), range_table_(range_table), cluster_(cluster) {}

  /// Returns why the node is not ready, or "" if it is ready. On a new node this is slow: it checks every range.
  [[nodiscard]] std::string missing() const;
  /// True if this node has finished joining (invariant 4), but the range table still marks it as new.
  [[nodiscard]] bool has_just_joined() const;

 private:
  [[nodiscard]] bool is_new() const;
  [[nodiscard]] std::size_t count_unrepaired() const;
  [[nodiscard]] bool awaits_vote() const;

  const Context& context_;
  const RangeTable& range_table_;
  const ClusterView& cluster_;
};

}  // namespace quorate::ranges
