#pragma once
// The simulated cluster: nodes, the network between them, and virtual time.
//
// step() runs one event. Nothing happens between events, and the seed determines everything. Events of a
// paused node wait until its pause ends (F-P3). Events of an ended incarnation are skipped.
// Owned by a run.

#include <cstdint>
#include <memory>
#include <vector>

#include "base/hash.h"
#include "testing/sim/node.h"
#include "testing/sim/node_mix.h"
#include "testing/world/event_queue.h"
#include "testing/world/network.h"
#include "testing/world/random.h"

namespace quorate::sim {

class Cluster {
 public:
  Cluster(const NodeSettings& settings, Random random, TraceSink& traces, ReplicaObserver& observer);

  /// Runs the next event that is due at or before `until`. If there is none, moves time to `until` and returns
  /// false.
  bool step(Instant until);

  /// When the next event is due; the current time if there is none.
  [[nodiscard]] Instant next_at() const { return queue_.empty() ? queue_.now() : queue_.next_at(); }

  /// Restores every node from the backup `file`, and returns the import statistics. Must be called before anything
  /// else.
  [[nodiscard]] Result<etcd::backup::ImportStats> restore_all(std::string_view file);
  /// Starts every node that is down. Stops at the first error.
  [[nodiscard]] Status start_all();
  /// Defers all events of the node until `until`.
  void pause(std::uint32_t node, Instant until);
  void unpause_all();
  /// The time at which the node has finished, or will finish, handling the events that its pauses delayed.
  [[nodiscard]] Instant wakes_at(std::uint32_t node) const { return wakes_at_[node]; }

  [[nodiscard]] Node& node(std::uint32_t index) { return *nodes_[index - 1]; }
  [[nodiscard]] std::uint32_t node_count() const { return static_cast<std::uint32_t>(nodes_.size()); }
  [[nodiscard]] std::uint32_t group_count() const { return group_count_; }
  [[nodiscard]] const quorum::PhaseSizes& quorum_sizes() const { return quorum_sizes_; }
  /// The initial membership, in which all nodes are voters.
  [[nodiscard]] const consensus::Membership& all_voters() const { return all_voters_; }
  [[nodiscard]] std::uint32_t alive_count() const;
  /// The first live node that believes that it leads `group`; 0 if there is none.
  [[nodiscard]] std::uint32_t leader_of(GroupId group);
  /// True if no node will start with the old version again.
  [[nodiscard]] bool is_upgraded() const { return mix_.is_upgraded(); }
  [[nodiscard]] EventQueue& queue() { return queue_; }
  [[nodiscard]] Network& network() { return network_; }
  [[nodiscard]] Instant now() const { return queue_.now(); }
  /// Hash of all events so far. Equal seeds give equal hashes.
  [[nodiscard]] std::uint64_t trace_hash() const { return hasher_.value(); }

 private:
  const std::uint32_t group_count_;
  const quorum::PhaseSizes quorum_sizes_;
  const consensus::Membership all_voters_;
  EventQueue queue_;
  Network network_;
  NodeMix mix_;
  std::vector<std::unique_ptr<Node>> nodes_;
  std::vector<Instant> paused_until_;
  std::vector<Instant> wakes_at_;
  Hasher hasher_;
};

}  // namespace quorate::sim
