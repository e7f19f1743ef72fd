#include "consensus/multipaxos/term_runs.h"

#include <algorithm>

#include "base/assert.h"

namespace quorate::multipaxos {

const TermRuns::Run* TermRuns::run_from(LogIndex index) const {
  if (runs_.empty() || runs_.back().last < index) {
    return nullptr;
  }
  if (runs_.back().first <= index) {
    return &runs_.back();  // nearly every lookup is for the newest slots
  }
  return &*std::ranges::lower_bound(runs_, index, {}, &Run::last);
}

std::optional<Term> TermRuns::at(LogIndex index) const {
  const Run* run = run_from(index);
  return run == nullptr || run->first > index ? std::nullopt : std::optional(run->term);
}

LogIndex TermRuns::end_from(LogIndex index) const {
  LogIndex end = index.previous();
  const Run* const runs_end = runs_.data() + runs_.size();
  for (const Run* run = run_from(index); run != nullptr && run != runs_end && run->first <= end.next(); ++run) {
    end = run->last;
  }
  return end;
}

void TermRuns::set(LogIndex first, LogIndex last, Term term) {
  QUORATE_ASSERT(first <= last && !first.is_none(), "a run has slots", first, last);
  if (runs_.empty() || first > runs_.back().last) {
    if (!runs_.empty() && runs_.back().term == term && runs_.back().last.next() == first) {
      runs_.back().last = last;
    } else {
      runs_.push_back({first, last, term});
    }
    return;
  }
  const auto begin = std::ranges::lower_bound(runs_, first, {}, &Run::last);
  const auto end = std::ranges::upper_bound(runs_, last, {}, &Run::first);
  std::vector<Run> parts;
  if (begin != end && begin->first < first) {
    parts.push_back({begin->first, first.previous(), begin->term});
  }
  parts.push_back({first, last, term});
  if (begin != end && std::prev(end)->last > last) {
    parts.push_back({last.next(), std::prev(end)->last, std::prev(end)->term});
  }
  const auto index = static_cast<std::size_t>(begin - runs_.begin());
  const std::size_t own = index + (parts.front().first < first ? 1 : 0);
  runs_.insert(runs_.erase(begin, end), parts.begin(), parts.end());
  merge_around(own);
}

void TermRuns::merge_around(std::size_t index) {
  const auto touches = [this](std::size_t left) {
    return runs_[left].term == runs_[left + 1].term && runs_[left].last.next() == runs_[left + 1].first;
  };
  if (index + 1 < runs_.size() && touches(index)) {
    runs_[index].last = runs_[index + 1].last;
    runs_.erase(runs_.begin() + static_cast<std::ptrdiff_t>(index) + 1);
  }
  if (index > 0 && touches(index - 1)) {
    runs_[index - 1].last = runs_[index].last;
    runs_.erase(runs_.begin() + static_cast<std::ptrdiff_t>(index));
  }
}

void TermRuns::erase_up_to(LogIndex index) {
  const auto begin = std::ranges::lower_bound(runs_, index.next(), {}, &Run::last);
  runs_.erase(runs_.begin(), begin);
  if (!runs_.empty() && runs_.front().first <= index) {
    runs_.front().first = index.next();
  }
}

void TermRuns::hash_into(Hasher& hasher) const {
  hasher.add(runs_.size());
  for (const Run& run : runs_) {
    hasher.add(run.first);
    hasher.add(run.last);
    hasher.add(run.term);
  }
}

}  // namespace quorate::multipaxos
