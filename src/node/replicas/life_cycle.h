#pragma once
// The life cycle of a node's replica of a placed group: a range, or a group of the library. README.md has the diagram.
//
// Pure functions. A product supplies the facts, and ReplicaSet keeps the states.

#include <cstdint>
#include <optional>

#include "node/replicas/erasure_proof.h"

namespace quorate::node {

/// The tag of a replica's state (replica_set.h).
enum class ReplicaStage : std::uint8_t {
  absent,
  logged,     ///< the log has data of the group, but no replica runs
  tombstone,  ///< only the term, the vote and the id of the last entry remain
  creating,   ///< the first state is being written
  running,
  retiring,  ///< the data is being erased, except for a tombstone
  removing,  ///< all data is being erased
};

struct ReplicaFacts {
  enum class Placement : std::uint8_t {
    unknown,  ///< the product's table does not list the group, or may be older than the replica
    here,
    elsewhere,
    gone,  ///< the group has ended, so it needs no tombstone
  };
  /// Where a replica gets its first state.
  enum class Source : std::uint8_t {
    leader,
    local,   ///< this node writes it
    parent,  ///< another local replica may still create it
  };

  Placement placement = Placement::unknown;
  Source source = Source::leader;
  /// A quorum, a recovery or another group may still need this copy. The product must rule that out.
  bool is_needed = true;
  /// Whether a current group has all that this replica has committed.
  Proof proof = Proof::unknown;
  bool is_set_aside = false;
};

enum class ReplicaAction : std::uint8_t {
  none,
  wait,  ///< the replica does not match its placement; ask again later
  create,
  start,
  retire,
  remove,
  ask_for_proof,
  set_aside,
  take_back,  ///< the replica is no longer set aside
};

/// The next step that brings a replica in line with its placement.
[[nodiscard]] ReplicaAction reconcile(ReplicaStage stage, const ReplicaFacts& facts);
/// The stage in which the replica is erased; nullopt if it must be kept.
[[nodiscard]] std::optional<ReplicaStage> erasing_stage(ReplicaStage stage, const ReplicaFacts& facts);
/// True for the arrows of the diagram.
[[nodiscard]] bool is_legal_transition(ReplicaStage from, ReplicaStage to);

}  // namespace quorate::node
