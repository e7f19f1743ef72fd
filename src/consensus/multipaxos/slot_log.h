#pragma once
// An acceptor's record of its slots, without payloads: the term in which each value was first proposed, and the ballot
// in which it was accepted last.
//
// Invariants: 1. the two are stored separately only if the value was accepted again, in a later ballot than the one
//                that first proposed it. That later ballot is called the slot's vote. Votes are few, and are removed
//                once the slot is durably known to be decided.
//             2. a slot's accepted ballot is the term of its value, or its vote if that is higher.
// Owned by the core. The log contains every slot that was written, durable or not.

#include <optional>

#include "base/hash.h"
#include "base/ids.h"
#include "consensus/contract/core.h"
#include "consensus/multipaxos/term_runs.h"

namespace quorate::multipaxos {

class SlotLog {
 public:
  /// A log without slots that begins after `discarded`.
  explicit SlotLog(EntryId discarded = {}) : discarded_(discarded) {}

  [[nodiscard]] EntryId discarded() const { return discarded_; }
  /// The last slot with a value. For an empty log, the last discarded index.
  [[nodiscard]] LogIndex last() const { return slots_.is_empty() ? discarded_.index : slots_.last(); }

  /// The term at `index`. Returns nullopt in a gap, after last(), and below discarded(). Index 0 has term 0.
  [[nodiscard]] std::optional<Term> term_at(LogIndex index) const;
  [[nodiscard]] bool has(EntryId id) const { return term_at(id.index) == id.term; }
  /// The ballot in which the value at `index` was accepted; none if there is no value.
  [[nodiscard]] Term accepted_at(LogIndex index) const;
  /// Returns the highest index such that all slots in [from, index] were accepted in `ballot`; `from` - 1 if none.
  [[nodiscard]] LogIndex accepted_until(LogIndex from, Term ballot) const;
  /// The last index of the contiguous run of slots that starts at `from`.
  [[nodiscard]] LogIndex end_from(LogIndex from) const { return slots_.end_from(from); }

  using Segment = consensus::AcceptedRun;
  /// The first Segment that has slots at or after `from`, trimmed so that it does not start before `from`.
  [[nodiscard]] std::optional<Segment> segment_from(LogIndex from) const;

  void put(LogIndex first, LogIndex last, Term term) { slots_.set(first, last, term); }
  void vote(LogIndex first, LogIndex last, Term ballot) { votes_.set(first, last, ballot); }
  /// Removes the votes for slots up to `index`, which are no longer needed once those slots are decided.
  void forget_votes(LogIndex index) { votes_.erase_up_to(index); }
  [[nodiscard]] const TermRuns& votes() const { return votes_; }
  /// Discards all slots up to `id`, and keeps the later ones.
  void discard_below(EntryId id);

  void hash_into(Hasher& hasher) const;

 private:
  EntryId discarded_;
  TermRuns slots_;
  TermRuns votes_;
};

}  // namespace quorate::multipaxos
