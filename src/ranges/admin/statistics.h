#pragma once
// Statistics over all ranges, from one node's view.
//
// Invariants:
//   1. Statistics are computed only on demand, and only if something has changed.
//   2. The minimum interval between two computations grows with the number of ranges, so that they take a bounded
//      share of the loop's time.
// StatisticsCache is owned by the hosted service, on the loop.

#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "base/time.h"
#include "env/clock.h"
#include "ranges/placement/blockers.h"
#include "ranges/placement/placement.h"

namespace quorate::ranges {

class KeySpace;

/// The health of a range. If several conditions hold, the last one in this list is reported. The numeric values are
/// sent to `quorate range`.
enum class Condition : std::uint8_t {
  ok = 0,
  merging = 1,
  moving = 2,
  under_replicated = 3,
  no_leader = 4,
  no_majority = 5
};

[[nodiscard]] std::string_view name_of(Condition condition);
[[nodiscard]] std::string_view name_of(NodeView::Health health);
/// Null if `node` is not among `nodes`, which is sorted by id.
[[nodiscard]] const NodeView* find_node(std::span<const NodeView> nodes, NodeId node);
/// Rates the range's health. `replicas` is the configured replica count; with fewer nodes, one on each node suffices.
[[nodiscard]] Condition condition_of(const RangeView& range, std::span<const NodeView> nodes, std::size_t replicas);

struct NodeTotals {
  NodeView node{};
  std::string address{};
  std::uint64_t replicas = 0;  ///< including learners
  std::uint64_t leaders = 0;
  std::uint64_t size_bytes = 0;  ///< total size of the node's replicas
  std::uint64_t load = 0;        ///< total load of the ranges that the node leads

  [[nodiscard]] bool is_usable() const {
    return node.health != NodeView::Health::dead && !node.is_draining && node.takes_replicas;
  }
};

struct RangeStatistics {
  std::vector<NodeTotals> nodes{};
  std::uint64_t ranges = 0;
  std::uint64_t size_bytes = 0;  ///< total size of all ranges, not counting replication
  std::vector<RangeId> no_majority{};
  std::vector<RangeId> no_leader{};
  /// Ranges that are followed by a gap in the range table, such as a split child that was never reported.
  std::vector<RangeId> lost_child{};
  std::vector<RangeId> under_replicated{};
  std::vector<RangeId> not_isolated{};  ///< two voters share a zone or a host, although that could be avoided
  std::vector<RangeId> too_large{};     ///< larger than four times the maximum range size
  std::map<RangeId, Blocker> blocked{};
};

[[nodiscard]] RangeStatistics compute_statistics(std::span<const NodeView> nodes, std::span<const RangeView> ranges,
                                                 const PlacementOptions& options);

/// Hides problems that are younger than the grace period, because every split and election briefly makes a range look
/// unhealthy. Under-replicated ranges are never hidden: an operator may be about to stop the next node.
class GracePeriodFilter {
 public:
  explicit GracePeriodFilter(Duration grace_period) : grace_period_(grace_period) {}

  [[nodiscard]] RangeStatistics filter(RangeStatistics statistics, Instant now);
  /// True if the last filter() call hid a range's problem because its grace period had not ended.
  [[nodiscard]] bool is_waiting() const { return is_waiting_; }

 private:
  const Duration grace_period_;
  std::map<RangeId, Instant> since_;
  std::map<Blocker::Cause, Instant> blocked_since_;
  bool is_waiting_ = false;
};

class StatisticsCache {
 public:
  /// `space` and `clock` must outlive the cache.
  StatisticsCache(const KeySpace& space, const PlacementOptions& options, const env::Clock& clock,
                  Duration grace_period)
      : space_(space), options_(options), clock_(clock), filter_(grace_period) {}

  [[nodiscard]] const RangeStatistics& current();
  /// Like current(), but includes only problems that have lasted for the grace period.
  [[nodiscard]] const RangeStatistics& persistent();

 private:
  const KeySpace& space_;
  const PlacementOptions options_;
  const env::Clock& clock_;
  GracePeriodFilter filter_;
  RangeStatistics current_;
  RangeStatistics persistent_;
  std::optional<Instant> taken_;
  std::uint64_t changes_ = 0;  ///< KeySpace::changes() at `taken_`
};

}  // namespace quorate::ranges
