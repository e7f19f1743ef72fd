#pragma once
// Sets of packets to one node: everything that was sent to it and can still have an effect. Each set is interned and
// has a number. A packet may arrive at any later moment, any number of times, or never.
//
// Invariants:
//   1. A set never changes. When a node is sent a new packet, it gets another set.
//   2. If the search is reduced, no set has a packet that the node will always ignore (Protocol::ignores), because
//      nothing can depend on it.
// Owned by a search.

#include <array>
#include <cstdint>
#include <deque>
#include <vector>

#include "simulator/explore/step_table.h"

namespace quorate::explore {

class InboxTable {
 public:
  explicit InboxTable(StepTable& steps) : steps_(steps) { (void)intern({}); }

  /// Returns the id of this set of packets, adding the set if it is new. `packets` must be sorted. The empty set is 0.
  [[nodiscard]] std::uint32_t intern(std::vector<std::uint32_t> packets);
  /// Returns the set of packets that the step in StepTable row `row` sends to the node with index `node`.
  [[nodiscard]] std::uint32_t sent(std::uint32_t row, std::size_t node);
  /// Returns `set` plus the packets in `added` that can still affect `receiver`. All three sets are given by their ids.
  [[nodiscard]] std::uint32_t with(std::uint32_t set, std::uint32_t added, std::uint32_t receiver);
  /// `set` without the packets that `receiver` will always ignore from now on.
  [[nodiscard]] std::uint32_t heard_by(std::uint32_t receiver, std::uint32_t set);
  /// The packets of the set, sorted.
  [[nodiscard]] const std::vector<std::uint32_t>& all(std::uint32_t set) const { return sets_[set].packets; }
  [[nodiscard]] bool is_subset(std::uint32_t small, std::uint32_t large) const;
  [[nodiscard]] std::size_t size() const { return sets_.size(); }

 private:
  struct Set {
    std::vector<std::uint32_t> packets;
    /// A one-hash Bloom filter of the packets, which quickly rules out most subset tests.
    std::uint64_t marks = 0;
  };

  StepTable& steps_;
  std::deque<Set> sets_;
  NumberMap by_hash_;
  NumberMap by_addition_;  ///< caches the results of with(), keyed by both sets
  NumberMap by_receiver_;  ///< caches the results of heard_by(), keyed by set and receiver
  static constexpr std::uint32_t kUnknown = NumberMap::kNone;
  /// Caches the results of sent(). A row's first element is kUnknown until the row has been computed.
  std::vector<std::array<std::uint32_t, kMaxNodes>> sent_by_row_;
};

}  // namespace quorate::explore
