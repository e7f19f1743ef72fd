#pragma once
// Counts over all ranges, as one node knows them.
//
// Invariants:
//   1. A census is taken only when somebody asks, and something has changed.
//   2. The pause between two grows with the number of ranges, so their share of the loop's time does not.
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
#include "ranges/placement/placement.h"

namespace quorate::ranges {

class KeySpace;

/// Of two conditions that hold, a range has the later one in this list. Commands get the numbers.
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
/// Null if `node` is not among `nodes`, which ascend by id.
[[nodiscard]] const NodeView* find_node(std::span<const NodeView> nodes, NodeId node);
/// `replicas`: the setting. A smaller cluster needs one replica on each node.
[[nodiscard]] Condition condition_of(const RangeView& range, std::span<const NodeView> nodes, std::size_t replicas);

struct NodeTotals {
  NodeView node{};
  std::string address{};
  std::uint64_t replicas = 0;  ///< with learners
  std::uint64_t leaders = 0;
  std::uint64_t size_bytes = 0;  ///< of its replicas
  std::uint64_t load = 0;        ///< of the ranges that it leads

  [[nodiscard]] bool is_usable() const { return node.health != NodeView::Health::dead && !node.is_draining; }
};

struct RangeStatistics {
  std::vector<NodeTotals> nodes{};
  std::uint64_t ranges = 0;
  std::uint64_t size_bytes = 0;  ///< each range counts once
  std::vector<RangeId> no_majority{};
  std::vector<RangeId> no_leader{};
  std::vector<RangeId> lost_child{};  ///< the keys after the range have no entry in the directory
  std::vector<RangeId> under_replicated{};
  std::vector<RangeId> not_isolated{};  ///< two voters share a zone or a host, although the usable nodes have enough
  std::vector<RangeId> too_large{};  ///< above four times the maximum
};

[[nodiscard]] RangeStatistics compute_statistics(std::span<const NodeView> nodes, std::span<const RangeView> ranges,
                                 const PlacementOptions& options);

/// Leaves out the ranges whose trouble is young. Each split and each election makes a range look unwell for a moment.
/// Missing copies are never left out: an operator may be about to stop the next node.
class GracePeriodFilter {
 public:
  explicit GracePeriodFilter(Duration grace_period) : grace_period_(grace_period) {}

  [[nodiscard]] RangeStatistics filter(RangeStatistics statistics, Instant now);
  /// True if the last call has left out a range.
  [[nodiscard]] bool is_waiting() const { return is_waiting_; }

 private:
  const Duration grace_period_;
  std::map<RangeId, Instant> since_;
  bool is_waiting_ = false;
};

class StatisticsCache {
 public:
  /// `space` and `clock` outlive it.
  StatisticsCache(const KeySpace& space, const PlacementOptions& options, const env::Clock& clock, Duration grace_period)
      : space_(space), options_(options), clock_(clock), filter_(grace_period) {}

  [[nodiscard]] const RangeStatistics& current();
  /// Has only trouble that has lasted for the grace period.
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
