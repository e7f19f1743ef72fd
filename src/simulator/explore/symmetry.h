#pragma once
// Symmetry reduction: states that differ only in the names of their nodes are equivalent, and only one representative
// is kept.
//
// To compute a replica's state under a renaming, the search starts from the initial state of the renamed node, and
// replays the replica's steps (recorded in the StepTable) with the node names permuted. The real core thus produces the
// renamed replica, and nothing needs to know the content of cores or messages.
// Each renamed replica is computed once.
//
// Invariants:
//   1. Nodes are renamed only if the bounds treat all nodes alike. Bounds with membership changes do not, because a
//      leader that leaves transfers leadership to the first of several equal members.
//   2. The protocol must not depend on names. search_test.cc compares with a search without renamings.
// Owned by a search.

#include <cstdint>
#include <vector>

#include "simulator/explore/permutation.h"
#include "simulator/explore/state.h"

namespace quorate::explore {

class Symmetry {
 public:
  explicit Symmetry(Tables& tables);

  /// Replaces `state` with the representative of its equivalence class. Returns the renaming.
  const Permutation& normalise(State& state);
  /// Returns `action` with its nodes renamed according to `names`.
  [[nodiscard]] Action renamed(const Action& action, const Permutation& names);

 private:
  /// Caches the results of one renaming. Each vector maps a number to that of the renamed object, or to kNone if that
  /// has not been computed yet.
  struct RenameCache {
    Permutation names;
    std::vector<std::uint32_t> replicas;
    std::vector<std::uint32_t> packets;
    std::vector<std::uint32_t> inbox;
    std::vector<std::uint32_t> histories;
  };

  [[nodiscard]] std::uint32_t replica(RenameCache& cache, std::uint32_t number);
  [[nodiscard]] std::uint32_t packet(RenameCache& cache, std::uint32_t number);
  [[nodiscard]] std::uint32_t inbox(RenameCache& cache, std::uint32_t number);
  [[nodiscard]] std::uint32_t history(RenameCache& cache, std::uint32_t number);
  [[nodiscard]] StepInput input(RenameCache& cache, const StepInput& input);
  void rename_replicas(RenameCache& cache, const State& state, State& out);
  void rename_rest(RenameCache& cache, const State& state, State& out);

  Tables& tables_;
  std::vector<RenameCache> caches_;  ///< the first one is the identity
  State other_;
  State best_;
};

}  // namespace quorate::explore
