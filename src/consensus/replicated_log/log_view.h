#pragma once
// The term of each index in a core's log, without payloads.
//
// Invariants: 1. no gaps from discarded() to last(); terms never decrease.
//             2. the terms are run-length encoded, with one run per term.
// Owned by the core. The log contains every entry that was written, durable or not.

#include <cstdint>
#include <optional>
#include <vector>

#include "base/hash.h"
#include "base/ids.h"

namespace quorate::consensus {

class LogView {
 public:
  /// An empty log that begins after `discarded`.
  explicit LogView(EntryId discarded = {}) : discarded_(discarded), last_(discarded.index) {}

  [[nodiscard]] EntryId discarded() const { return discarded_; }
  [[nodiscard]] LogIndex last_index() const { return last_; }
  [[nodiscard]] EntryId last() const { return {last_, runs_.empty() ? discarded_.term : runs_.back().term}; }

  /// The term at `index`; nullopt above last() or below discarded(). LogIndex 0 has term 0.
  [[nodiscard]] std::optional<Term> term_at(LogIndex index) const;
  [[nodiscard]] bool has(EntryId id) const { return term_at(id.index) == id.term; }

  /// Returns the last entry with an index of at most `index` and a term of at most `term`; discarded() if there is
  /// none.
  [[nodiscard]] EntryId last_at_or_below(LogIndex index, Term term) const;

  /// Appends `count` entries of `term`.
  void append(Term term, std::uint64_t count = 1);
  /// Removes `index` and everything above it; `index` is above discarded().
  void truncate_from(LogIndex index);
  /// Removes everything up to `id`, which must be in the log.
  void discard_below(EntryId id);

  void hash_into(Hasher& hasher) const;

 private:
  struct Run {
    LogIndex first;
    Term term;
  };

  [[nodiscard]] std::vector<Run>::const_iterator run_after(LogIndex index) const;

  EntryId discarded_;
  LogIndex last_;
  std::vector<Run> runs_;  ///< ascending indexes and terms; the first begins directly after discarded_
};

}  // namespace quorate::consensus
