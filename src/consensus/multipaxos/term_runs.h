#pragma once
// A run-length encoded map from log indexes to terms, with gaps allowed. It is used to store the ballot of each slot,
// and also as a plain set of slots, by giving them all the same term.
// Invariants:
//   1. Runs are sorted and never empty, and adjacent runs have different terms.
//   2. Extending the last run takes no memory. Without leader changes, a log is one run.
// A value inside a core.

#include <optional>
#include <vector>

#include "base/hash.h"
#include "base/ids.h"

namespace quorate::multipaxos {

class TermRuns {
 public:
  struct Run {
    LogIndex first;
    LogIndex last;
    Term term;
    friend bool operator==(const Run&, const Run&) = default;
  };

  [[nodiscard]] bool is_empty() const { return runs_.empty(); }
  [[nodiscard]] const std::vector<Run>& runs() const { return runs_; }
  /// The first run that ends at or after `index`, or null.
  [[nodiscard]] const Run* run_from(LogIndex index) const;
  [[nodiscard]] std::optional<Term> at(LogIndex index) const;
  /// Returns the last index before the next gap, starting at `index`. If `index` is in a gap, returns `index` - 1.
  [[nodiscard]] LogIndex end_from(LogIndex index) const;
  /// The last index; none if empty.
  [[nodiscard]] LogIndex last() const { return runs_.empty() ? LogIndex() : runs_.back().last; }

  /// Maps every index from `first` to `last` to `term`, replacing any previous terms.
  void set(LogIndex first, LogIndex last, Term term);
  void erase_up_to(LogIndex index);
  void clear() { runs_.clear(); }
  void hash_into(Hasher& hasher) const;

 private:
  void merge_around(std::size_t index);

  std::vector<Run> runs_;
};

}  // namespace quorate::multipaxos
