#include "ranges/placement/replica_goals.h"

#include <algorithm>
#include <cmath>
#include <vector>

#include "ranges/placement/range_swap.h"

namespace quorate::ranges::placement {
namespace {

// The replica counts and data sizes of two nodes may differ by these percentages of the mean. Without a tolerance,
// nearly every split and every write would cause a move.
constexpr std::int64_t kReplicaTolerancePercent = 2;
constexpr std::int64_t kSizeTolerancePercent = 10;
/// A hot node is overloaded if its load is above this percentage of the mean.
constexpr std::int64_t kOverloadPercent = 110;
constexpr std::uint64_t kSizeStepsPerRange = 8;

/// Measures how much these nodes share zones and hosts: locality_overlap(), summed over all pairs.
int crowding_of(Nodes nodes) {
  int twice = 0;
  for (const Node* node : nodes) {
    twice += locality_overlap(*node, nodes);
  }
  return twice / 2;
}

/// The lowest crowding_of() that a range can reach. A greedy choice finds it, because each host is in only one zone.
int min_crowding_of(const ProjectedCluster& layout) {
  std::vector<Node*> others(layout.active().begin(), layout.active().end());
  std::vector<Node*> chosen;
  while (chosen.size() < layout.options().replicas && !others.empty()) {
    chosen.push_back(std::ranges::min(others, {}, [&](const Node* node) { return locality_overlap(*node, chosen); }));
    std::erase(others, chosen.back());
  }
  return crowding_of(chosen);
}

std::int64_t percent_of_mean(const ProjectedCluster& layout, std::int64_t Node::* sum, std::int64_t percent) {
  std::int64_t all = 0;
  for (const Node* node : layout.active()) {
    all += node->*sum;
  }
  return all / std::max<std::int64_t>(1, std::ssize(layout.active())) * percent / 100;
}

}  // namespace

int change_of_crowding(const Range& range, const Node& from, const Node& to) {
  return locality_overlap(to, range.voters, &from) - locality_overlap(from, range.voters);
}

std::int64_t certain_load_gap(const Node& from, const Node& to) {
  const double error = std::sqrt(static_cast<double>(from.replica_load + to.replica_load));
  return from.replica_load - to.replica_load - static_cast<std::int64_t>(error);
}

ReplicaGoals::ReplicaGoals(const ProjectedCluster& layout)
    : min_crowding_(min_crowding_of(layout)),
      count_tolerance_(std::max<std::int64_t>(1, percent_of_mean(layout, &Node::replicas, kReplicaTolerancePercent))),
      max_load_(std::max<std::int64_t>(layout.options().hot_load,
                                       percent_of_mean(layout, &Node::replica_load, kOverloadPercent))),
      size_tolerance_(std::max(static_cast<std::int64_t>(layout.options().range_max_bytes),
                               percent_of_mean(layout, &Node::size_bytes, kSizeTolerancePercent))),
      size_step_(static_cast<std::int64_t>(layout.options().range_max_bytes / kSizeStepsPerRange) + 1) {}

bool ReplicaGoals::is_crowded(const Range& range) const { return crowding_of(range.voters) > min_crowding_; }

bool ReplicaGoals::counts_differ(const Node& from, const Node& to) const {
  return from.replicas - to.replicas > count_tolerance_;
}

bool ReplicaGoals::loads_differ(const Node& from, const Node& to) const {
  return from.replica_load > max_load_ && is_much_colder(to.replica_load, from.replica_load);
}

bool ReplicaGoals::sizes_differ(const Node& from, const Node& to) const {
  return from.size_bytes - to.size_bytes > size_tolerance_;
}

bool ReplicaGoals::overloads(const Node& from, const Node& to, std::int64_t load) const {
  if (load < 0) {
    return overloads(to, from, -load);
  }
  return load > 0 && to.replica_load + load > std::max(max_load_, from.replica_load);
}

}  // namespace quorate::ranges::placement
