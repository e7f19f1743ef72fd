#pragma once
// Decides where replicas and leaders belong, and which ranges merge. One pure function: the same cluster gives the same
// steps. The leader of the directory calls it when something has changed.

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <vector>

#include "ranges/store/descriptor.h"

namespace quorate::ranges {

struct PlacementOptions {
  std::size_t replicas = 3;
  std::uint64_t range_max_bytes = 96U << 20;
  /// A quiet range up to this size merges into its left neighbour, if both together have at most half the maximum.
  std::uint64_t merge_max_bytes = 8U << 20;
  std::uint32_t hot_load = 2000;     ///< requests a second from which the load of a node counts for its leaders
  std::size_t moves_per_node = 64;   ///< most moves under way to one node; fewer if the ranges are large
  std::size_t max_transfers = 256;  ///< most transfers of leadership under way
  std::size_t max_merges = 16;      ///< most merges under way
  bool balances = true;              ///< false: steps only for repair and drain
};

/// A member of the cluster that serves ranges.
struct NodeView {
  enum class Health : std::uint8_t {
    up,
    down,  ///< silent for a short time: it gets nothing new, but keeps its replicas
    dead,  ///< silent for so long that its replicas are replaced
  };
  NodeId id{};
  std::string name{};
  std::string zone{};  ///< empty: unknown, which is like a zone of its own
  std::string host{};  ///< likewise
  Health health = Health::up;
  bool is_draining = false;
  bool has_uninitialized_replicas = false;  ///< it waits for the copy of some range
};

struct RangeView {
  const Descriptor* descriptor = nullptr;
  NodeId leader{};  ///< a hint; none: unknown, and then the next fields are too
  std::uint64_t size_bytes = 0;
  std::uint32_t load = 0;   ///< requests a second
  bool is_cold = false;    ///< it has had little load for some time, and its size is measured
  bool is_merging = false;  ///< sealed or reserved
  /// Voters that are no copies: they lack the range's data, or entries that are older than an election timeout.
  std::span<const NodeId> pending{};

  [[nodiscard]] bool is_pending(NodeId voter) const { return std::ranges::find(pending, voter) != pending.end(); }
};

/// An order to the leader of a range. It can be repeated.
struct Step {
  enum class Kind : std::uint8_t {
    /// The range gets exactly `voters`, and no learner. New voters are learners first. If its leader is not among them,
    /// another voter gets the leadership.
    move = 1,
    lead = 2,   ///< `leader` gets the leadership
    merge = 3,  ///< the range absorbs `source`, its right neighbour
  };
  Kind kind = Kind::move;
  RangeId range{};
  std::vector<NodeId> voters{};  ///< ascending
  NodeId leader{};
  RangeId source{};
  std::string reason{};  ///< for operators: "n3 is dead"
  friend bool operator==(const Step&, const Step&) = default;
};

/// The steps to begin now, the most urgent first; at most one for a range. `nodes` ascend by id; a member of a range
/// that is not among them is dead. `ranges` ascend by key. The steps `in_progress` count as done, and their ranges get no
/// other. A cluster that does not change gets no steps after some rounds.
[[nodiscard]] std::vector<Step> plan(std::span<const NodeView> nodes, std::span<const RangeView> ranges,
                                     std::span<const Step> in_progress, const PlacementOptions& options);

/// Why `node` must not leave the cluster now: a range would lose its majority, or its last replica. For operators.
/// For none: why several nodes must not leave at once.
[[nodiscard]] std::optional<std::string> needs(std::span<const NodeView> nodes, std::span<const RangeView> ranges,
                                               NodeId node);

}  // namespace quorate::ranges
