#include "consensus/replicated_log/log_view.h"

#include <algorithm>

#include "base/assert.h"

namespace quorate::consensus {

std::vector<LogView::Run>::const_iterator LogView::run_after(LogIndex index) const {
  return std::ranges::upper_bound(runs_, index, {}, &Run::first);
}

std::optional<Term> LogView::term_at(LogIndex index) const {
  if (index > last_ || index < discarded_.index) {
    return std::nullopt;
  }
  if (index == discarded_.index) {
    return discarded_.term;
  }
  if (index >= runs_.back().first) {
    return runs_.back().term;  // nearly every lookup is for the newest term
  }
  return std::prev(run_after(index))->term;
}

EntryId LogView::last_at_or_below(LogIndex index, Term term) const {
  index = std::min(index, last_);
  auto run = run_after(index);
  while (run != runs_.begin()) {
    --run;
    if (run->term <= term) {
      return {index, run->term};
    }
    index = run->first.previous();
  }
  return discarded_;
}

void LogView::append(Term term, std::uint64_t count) {
  QUORATE_ASSERT(term >= last().term && !term.is_none(), "terms never fall", term, last().term);
  if (count == 0) {
    return;
  }
  if (runs_.empty() || runs_.back().term != term) {
    runs_.push_back({last_.next(), term});
  }
  last_ = LogIndex(last_.value() + count);
}

void LogView::truncate_from(LogIndex index) {
  QUORATE_ASSERT(index > discarded_.index, "what was discarded cannot be cut off", index, discarded_.index);
  if (index > last_) {
    return;
  }
  last_ = index.previous();
  while (!runs_.empty() && runs_.back().first > last_) {
    runs_.pop_back();
  }
}

void LogView::discard_below(EntryId id) {
  QUORATE_ASSERT(has(id), "only what the log has is discarded", id.index, id.term);
  const auto after = run_after(id.index);
  const auto at = after - runs_.begin();
  if (at > 0) {
    // Keep the run that contains id.index if the run extends beyond that index.
    const bool goes_on = after == runs_.end() ? last_ > id.index : after->first > id.index.next();
    runs_.erase(runs_.begin(), runs_.begin() + (goes_on ? at - 1 : at));
    if (goes_on) {
      runs_.front().first = id.index.next();
    }
  }
  discarded_ = id;
}

void LogView::hash_into(Hasher& hasher) const {
  hasher.add(discarded_.index);
  hasher.add(discarded_.term);
  hasher.add(last_);
  for (const Run& run : runs_) {
    hasher.add(run.first);
    hasher.add(run.term);
  }
}

}  // namespace quorate::consensus
