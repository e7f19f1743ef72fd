#pragma once
// Decides where replicas and leaders belong, and which ranges merge. One pure function: the same cluster gives the same
// steps. The leader of the range table calls it when something has changed.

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
  /// A cold range up to this size merges into its left neighbour, if both together have at most half the maximum.
  std::uint64_t merge_max_bytes = 8U << 20;
  std::uint32_t hot_load = 2000;    ///< requests per second above which a node's load is balanced
  std::size_t moves_per_node = 64;  ///< max concurrent moves to one node; fewer if the ranges are large
  std::size_t max_transfers = 256;  ///< max concurrent leadership transfers
  std::size_t max_merges = 16;      ///< max concurrent merges
  /// The three limits above are multiplied by one more for each this many ranges; at least 1. A large cluster plans
  /// rarely, and so takes as many steps per second as a small one.
  std::size_t ranges_per_limit = 8192;
  bool balances = true;  ///< false: steps only for repair and drain
};

/// A member of the cluster that serves ranges.
struct NodeView {
  enum class Health : std::uint8_t {
    up,
    down,  ///< briefly unreachable: gets no new replicas or leaders, but keeps its replicas
    dead,  ///< unreachable for so long that its replicas are replaced
  };
  static constexpr std::uint64_t kHealthyRank = 3;

  NodeId id{};
  std::string name{};
  std::string zone{};  ///< empty if unknown, which counts as a unique zone
  std::string host{};  ///< empty if unknown, which counts as a unique host
  Health health = Health::up;
  bool is_draining = false;
  bool has_uninitialized_replicas = false;  ///< the node is waiting for a snapshot of some range
  /// The node is draining because the cluster shrinks (node::Node::is_unlisted()). Ranges may then get fewer replicas.
  bool is_unlisted = false;
  /// A range is led by one of its voters with the highest rank. 0: its disk is slow or exhausted; 1: its disk is below
  /// the reserve; 2: it responds slowly. A healthy node has kHealthyRank plus its leader priority.
  std::uint64_t leader_rank = kHealthyRank;
  bool takes_replicas = true;  ///< false while its disk is slow or below its reserve, or transfers to it fail
  bool is_full = false;        ///< it takes no replicas because it is short of disk space, inodes or memory
  std::int64_t room_bytes = INT64_MAX / 2;  ///< the disk space that balancing may fill; may be negative
  std::int64_t excess_bytes = 0;            ///< if positive, replicas of this size should leave before the disk is full
  bool is_up_for_others = false;            ///< the node that made this view has no link to it, but another node has
  std::vector<RangeId> set_aside{};  ///< the ranges that the node cannot take, because it keeps an earlier replica
};

struct RangeView {
  const Descriptor* descriptor = nullptr;
  NodeId leader{};  ///< the last known leader; if none, the following fields are unknown too
  std::uint64_t size_bytes = 0;
  std::uint32_t load = 0;   ///< requests a second
  bool is_cold = false;     ///< the range has had little load for some time, and its size estimate is accurate
  bool is_merging = false;  ///< the range is sealed or reserved for a merge
  /// Voters that are not caught up: they lack the range's data, or lag by more than an election timeout. They do not
  /// count as copies of the range.
  std::span<const NodeId> pending{};
  /// The voters that the range may already have, although the descriptor does not show them yet. Usually empty.
  std::span<const NodeId> next_voters{};
  /// The leader may know of a change of voters that neither the descriptor nor `next_voters` shows.
  bool is_stale = false;
  /// Like `load`, but without short bursts and dips. Replicas move by this one, because a move is expensive.
  std::uint32_t sustained_load = 0;
  /// The key that gets most requests of a hot range, so that no split helps; usually empty. It may be truncated.
  ByteView hot_key{};

  [[nodiscard]] bool is_pending(NodeId voter) const { return std::ranges::find(pending, voter) != pending.end(); }
};

/// An idempotent instruction to the leader of a range.
struct Step {
  enum class Kind : std::uint8_t {
    /// Changes the range's members to exactly `voters`, with no learners. New voters join as learners first. If the
    /// current leader is not in `voters`, leadership is transferred to another voter.
    move = 1,
    lead = 2,   ///< transfers leadership to `leader`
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

/// Returns the steps to begin now, the most urgent first, and at most one per range. `nodes` is sorted by id; a node
/// missing from it counts as dead. `ranges` is sorted by key. The steps `in_progress` count as done, and their ranges
/// get no further step. For an unchanging cluster, planning converges to no steps after a few rounds.
[[nodiscard]] std::vector<Step> plan(std::span<const NodeView> nodes, std::span<const RangeView> ranges,
                                     std::span<const Step> in_progress, const PlacementOptions& options);

/// Returns the reason why `node` must not leave the cluster now (a range would lose its majority, or its last replica),
/// or nullopt if it may leave. The text is for operators. If `node` is none, it explains why several nodes must not
/// leave at once.
[[nodiscard]] std::optional<std::string> needs(std::span<const NodeView> nodes, std::span<const RangeView> ranges,
                                               NodeId node);

}  // namespace quorate::ranges
