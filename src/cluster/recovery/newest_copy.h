#pragma once
// Chooses the copy of a log from which a group continues after the loss of its quorum, for all protocols with a log.
//
// The rules, in this order:
//   1. It has the most of the entries that any copy knows to be committed.
//   2. It has the highest term. That is the term of its last entry, as in an election. With independent slots, it is
//      the term in which the first slot that differs was last accepted, as in phase 1 of Paxos.
//   3. It is the longest.
// The newest copy can still lack entries of another: after a fork, or after a gap. Callers refuse or report that.
// Pure functions. tests/model/protocols/src/recovery has a model of the rules.

#include <algorithm>
#include <cstddef>
#include <span>
#include <vector>

#include "cluster/recovery/log_copy.h"

namespace quorate::cluster {

struct Candidate {
  LogCopy log{};
  /// The copy is chosen only if all candidates are last resorts. Its commits and acceptances still count.
  bool is_last_resort = false;
};

/// The positions of the newest candidate and of all that are as new, in ascending order. `candidates` is not empty,
/// and all are copies of one log.
[[nodiscard]] std::vector<std::size_t> find_newest(std::span<const Candidate> candidates);

/// The item with the newest copy. `candidate_of` describes an item. Of equally new ones, the first with the greatest
/// `preference_of` is chosen.
template <class Item, class CandidateOf, class PreferenceOf>
[[nodiscard]] const Item* choose_newest(const std::vector<const Item*>& items, CandidateOf candidate_of,
                                        PreferenceOf preference_of) {
  std::vector<Candidate> candidates;
  for (const Item* item : items) {
    candidates.push_back(candidate_of(*item));
  }
  const auto preference_at = [&](std::size_t position) { return preference_of(*items[position]); };
  return items[std::ranges::max(find_newest(candidates), {}, preference_at)];
}

/// True if `other` has an independent slot that `newest` lacks, and that may have been chosen.
[[nodiscard]] bool has_other_slots(const LogCopy& other, const LogCopy& newest);

}  // namespace quorate::cluster
