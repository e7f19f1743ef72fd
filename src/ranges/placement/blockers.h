#pragma once
// Explains why placement cannot reach a goal. A range is blocked if some move would serve a goal, and each such move
// meets an obstacle. A move that only waits for its turn is not blocked.
//
// A pure function of one node's view, so that any node can answer. It uses the thresholds of plan().

#include <cstdint>
#include <map>
#include <span>

#include "ranges/placement/placement.h"

namespace quorate::ranges {

/// The numbers of the enumerators are sent to `quorate range`.
struct Blocker {
  /// The most urgent first.
  enum class Goal : std::uint8_t {
    none = 0,
    replication = 1,  ///< enough voters on nodes that are neither dead nor draining
    free_space = 2,   ///< no replica on a nearly full disk
    isolation = 3,
    even_counts = 4,
    even_load = 5,
    even_sizes = 6,
  };
  enum class Cause : std::uint8_t {
    none = 0,
    too_few_nodes = 1,
    node_down = 2,
    disk_slow = 3,
    node_full = 4,
    node_lags = 5,
    set_aside = 6,
    balancing_off = 7,
    single_key = 8,
  };

  Goal goal = Goal::none;
  Cause cause = Cause::none;
  NodeId node{};  ///< none if the cause is no node

  friend bool operator==(const Blocker&, const Blocker&) = default;
};

/// Returns the most urgent blocked goal of each range that has one. Skips ranges without a leader or a majority. The
/// arguments are those of plan().
[[nodiscard]] std::map<RangeId, Blocker> find_blockers(std::span<const NodeView> nodes,
                                                       std::span<const RangeView> ranges,
                                                       const PlacementOptions& options);

}  // namespace quorate::ranges
