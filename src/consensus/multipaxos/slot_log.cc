#include "consensus/multipaxos/slot_log.h"

#include <algorithm>

#include "base/assert.h"

namespace quorate::multipaxos {

std::optional<Term> SlotLog::term_at(LogIndex index) const {
  return index == discarded_.index ? std::optional(discarded_.term) : slots_.at(index);
}

Term SlotLog::accepted_at(LogIndex index) const {
  const std::optional<Term> term = slots_.at(index);
  return term ? std::max(*term, votes_.at(index).value_or(Term())) : Term();
}

LogIndex SlotLog::accepted_until(LogIndex from, Term ballot) const {
  LogIndex end = from.previous();
  for (std::optional<Segment> segment = segment_from(from);
       segment && segment->first == end.next() && segment->accepted == ballot; segment = segment_from(end.next())) {
    end = segment->last;
  }
  return end;
}

std::optional<SlotLog::Segment> SlotLog::segment_from(LogIndex from) const {
  const TermRuns::Run* run = slots_.run_from(from);
  if (run == nullptr) {
    return std::nullopt;
  }
  Segment segment{std::max(from, run->first), run->last, run->term, run->term};
  if (const TermRuns::Run* vote = votes_.run_from(segment.first); vote != nullptr && vote->first <= segment.last) {
    if (vote->first <= segment.first) {
      segment.last = std::min(segment.last, vote->last);
      segment.accepted = std::max(segment.term, vote->term);
    } else {
      segment.last = vote->first.previous();
    }
  }
  return segment;
}

void SlotLog::discard_below(EntryId id) {
  QUORATE_ASSERT(id.index >= discarded_.index, "the discarded index never decreases", id.index, discarded_.index);
  slots_.erase_up_to(id.index);
  votes_.erase_up_to(id.index);
  discarded_ = id;
}

void SlotLog::hash_into(Hasher& hasher) const {
  hasher.add(discarded_.index);
  hasher.add(discarded_.term);
  slots_.hash_into(hasher);
  votes_.hash_into(hasher);
}

}  // namespace quorate::multipaxos
