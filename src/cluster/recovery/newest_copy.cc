#include "cluster/recovery/newest_copy.h"

#include <algorithm>

#include "base/assert.h"
#include "consensus/contract/recency.h"

namespace quorate::cluster {
namespace {

using Candidates = std::span<const Candidate>;

/// The first index up to `until` at which the lineages differ; none if they show no such index.
LogIndex first_difference(const group::Lineage& one, const group::Lineage& other, LogIndex until) {
  return group::find_fork(one, other, until, /*terms_rise=*/false);
}

/// Rule 1: the index up to which `copy` has the entries that any candidate has, and knows to be committed.
LogIndex committed_prefix(const LogCopy& copy, Candidates all) {
  LogIndex prefix;
  for (const Candidate& other : all) {
    const LogIndex common = std::min({copy.last.index, other.log.last.index, other.log.committed});
    const LogIndex stale = first_difference(copy.lineage, other.log.lineage, common);
    prefix = std::max(prefix, stale.is_none() ? common : std::min(common, stale.previous()));
  }
  return prefix;
}

/// The highest term in which any candidate has accepted `entry`. One copy's own term would not give a total order.
Term highest_acceptance(EntryId entry, Candidates all) {
  Term highest = entry.term;
  for (const Candidate& candidate : all) {
    for (const consensus::AcceptedRun& run : candidate.log.uncommitted) {
      if (run.term == entry.term && run.first <= entry.index && entry.index <= run.last) {
        highest = std::max(highest, run.accepted);
      }
    }
  }
  return highest;
}

/// Rule 2: the term of `copy` in a comparison with `other`. None if they have independent slots, and none differs.
Term deciding_term(const LogCopy& copy, const LogCopy& other, Candidates all) {
  if (!copy.has_independent_slots || !other.has_independent_slots) {
    return copy.last.term;
  }
  const LogIndex slot = first_difference(copy.lineage, other.lineage, copy.last.index);
  if (slot.is_none()) {
    return {};
  }
  const Term proposed = std::ranges::lower_bound(copy.lineage.runs, slot, {}, &group::Lineage::Run::last)->term;
  return highest_acceptance({slot, proposed}, all);
}

bool is_older(const Candidate& one, const Candidate& other, Candidates all) {
  if (one.is_last_resort != other.is_last_resort) {
    return one.is_last_resort;
  }
  const LogIndex prefix = committed_prefix(one.log, all);
  const LogIndex other_prefix = committed_prefix(other.log, all);
  if (prefix != other_prefix) {
    return prefix < other_prefix;
  }
  const EntryId end{one.log.last.index, deciding_term(one.log, other.log, all)};
  const EntryId other_end{other.log.last.index, deciding_term(other.log, one.log, all)};
  return consensus::recency_of(end) < consensus::recency_of(other_end);
}

}  // namespace

std::vector<std::size_t> find_newest(std::span<const Candidate> candidates) {
  QUORATE_ASSERT(!candidates.empty(), "there is a copy to choose");
  const auto is_less = [&](const Candidate& one, const Candidate& other) { return is_older(one, other, candidates); };
  const Candidate& newest = *std::ranges::max_element(candidates, is_less);
  std::vector<std::size_t> positions;
  for (std::size_t i = 0; i < candidates.size(); ++i) {
    if (!is_less(candidates[i], newest)) {
      positions.push_back(i);
    }
  }
  return positions;
}

bool has_other_slots(const LogCopy& other, const LogCopy& newest) {
  return std::ranges::any_of(other.uncommitted, [&newest](const consensus::AcceptedRun& run) {
    const group::Lineage open{{{std::max(run.first, newest.committed.next()), run.last, run.term}}};
    return run.last > newest.last.index ||
           (run.last > newest.committed && !first_difference(open, newest.lineage, run.last).is_none());
  });
}

}  // namespace quorate::cluster
