#pragma once
// The states that a search has found, and how it reached them. Covered states are not stored.
//
// State A covers state B if they differ only in that A has more messages. A can do everything that B can, because
// messages need not arrive.
//
// Invariants:
//   1. No stored state covers another stored one. If a shortest history is wanted, a state covers only those with at
//      least as many events.
//   2. States are compared by 64-bit hashes of replicas, budget and history. Messages are compared exactly.
// Owned by a search.

#include <cstdint>
#include <vector>

#include "simulator/explore/block_array.h"
#include "simulator/explore/inbox_table.h"
#include "simulator/explore/number_map.h"
#include "simulator/explore/state.h"

namespace quorate::explore {

class VisitedSet {
 public:
  /// How the search first reached a state.
  struct Origin {
    std::uint32_t parent = 0;
    std::uint16_t step = 0;    ///< which of the parent state's combined steps (combined_steps.h) led here
    std::uint16_t events = 0;  ///< the number of events since the beginning
  };
  struct Options {
    std::size_t nodes = 0;
    bool keeps_all = false;  ///< store every distinct state, even if another one covers it (see the top of this file)
    bool shortest = false;   ///< a state does not cover states that were reached with fewer events
  };

  VisitedSet(const InboxTable& inbox, Options options) : inbox_(inbox), options_(options), links_(options.nodes + 2) {}

  /// Stores `state`, removes the stored states that it covers (see the top of this file), and returns its number.
  /// Returns none if a stored state covers it.
  [[nodiscard]] std::uint32_t insert(const State& state, const Origin& origin);
  [[nodiscard]] bool is_kept(std::uint32_t number) const { return !is_evicted_[number]; }
  [[nodiscard]] const Origin& origin(std::uint32_t number) const { return *origins_[number]; }
  /// The number of states that were ever stored.
  [[nodiscard]] std::uint64_t size() const { return origins_.size(); }

 private:
  /// True if the stored state at `link` makes it unnecessary to explore `state`. Stored states that differ only in
  /// their messages form a linked list. `link` points to one element: each node's message set, the state's number, and
  /// the next link.
  [[nodiscard]] bool covers(const std::uint32_t* link, const State& state, std::size_t events) const;
  [[nodiscard]] bool is_covered_by(const std::uint32_t* link, const State& state, std::size_t events) const;

  const InboxTable& inbox_;
  Options options_;
  NumberMap first_link_;
  BlockArray<std::uint32_t> links_;
  BlockArray<Origin> origins_;  ///< indexed by state number
  std::vector<bool> is_evicted_;
};

}  // namespace quorate::explore
