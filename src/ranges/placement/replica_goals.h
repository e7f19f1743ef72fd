#pragma once
// The thresholds at which replicas are out of balance. replica_balance.h acts on them, and blockers.h explains why it
// cannot. They depend only on sums over the active nodes, so balancing does not change them.

#include <cstdint>

#include "ranges/placement/projected_cluster.h"

namespace quorate::ranges::placement {

/// Positive if the range's voters share more zones and hosts after `to` replaces `from`; negative if they share fewer.
[[nodiscard]] int change_of_crowding(const Range& range, const Node& from, const Node& to);

/// How much more load `from` has than `to`, minus the error that random arrivals cause in counting requests.
[[nodiscard]] std::int64_t certain_load_gap(const Node& from, const Node& to);

class ReplicaGoals {
 public:
  explicit ReplicaGoals(const ProjectedCluster& layout);

  /// True if the range's voters share more zones or hosts than necessary.
  [[nodiscard]] bool is_crowded(const Range& range) const;

  // Each is true if `from` has so much more than `to` that replicas should move.
  [[nodiscard]] bool counts_differ(const Node& from, const Node& to) const;
  [[nodiscard]] bool loads_differ(const Node& from, const Node& to) const;
  [[nodiscard]] bool sizes_differ(const Node& from, const Node& to) const;

  /// True if the balance of the load gets worse when `load` moves from one node to the other. It may be negative.
  [[nodiscard]] bool overloads(const Node& from, const Node& to, std::int64_t load) const;

  /// Sizes that differ by less count as equal.
  [[nodiscard]] std::int64_t size_step() const { return size_step_; }

 private:
  const int min_crowding_;
  const std::int64_t count_tolerance_;
  const std::int64_t max_load_;  ///< a node with more is overloaded
  const std::int64_t size_tolerance_;
  const std::int64_t size_step_;
};

}  // namespace quorate::ranges::placement
