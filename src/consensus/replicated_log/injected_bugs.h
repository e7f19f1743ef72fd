#pragma once
// Part of core.h: the injected bugs (base/injected_bug.h) that would clutter the protocol code if written inline.
// Without an active bug, these functions change nothing.

#include "consensus/replicated_log/core.h"

namespace quorate::consensus {

/// Determines which injected bugs affect this append. Must be called before the append changes the log.
template <class Types>
auto ReplicatedLogCore<Types>::injected_append_bugs(EntryId previous) const -> AppendBugs {
  const bool has_own_of_term = log_.last().term == hard_.term;
  const bool acks_gap = QUORATE_INJECTED_BUG(gap_acknowledged) && previous.index > log_.last_index();  // ZOOKEEPER-4925
  const bool loses_entries =                                                                           // ZOOKEEPER-4785
      QUORATE_INJECTED_BUG(entries_before_first_commit_lost) && has_own_of_term && !has_committed_in_term();
  const bool acks_history = QUORATE_INJECTED_BUG(adopted_history_acked_early) && !has_own_of_term;  // ZOOKEEPER-4646
  const bool commits_history = QUORATE_INJECTED_BUG(adopted_history_applied) && !has_own_of_term;   // ZOOKEEPER-3911
  return {.acks_unwritten = acks_gap || loses_entries,
          .acks_unsynced = acks_history || QUORATE_INJECTED_BUG(ack_before_sync),
          .commits_all = commits_history};
}

/// Injects the bug ZOOKEEPER-2845: conflicting entries count as already present, so the follower keeps its old entries.
template <class Types>
void ReplicatedLogCore<Types>::inject_kept_conflicts(Entries entries, std::size_t& known) const {
  while (QUORATE_INJECTED_BUG(uncommitted_tail_kept) && known < entries.size() &&
         entries[known].id.index <= log_.last_index()) {
    ++known;
  }
}

/// Injects the bug R-10: an append that has no new entries truncates the log after the append's last entry.
template <class Types>
void ReplicatedLogCore<Types>::inject_truncation_after(Entries entries) {
  if (QUORATE_INJECTED_BUG(truncate_matching_entries) && !entries.empty()) {
    truncate_from(std::max(entries.back().id.index, commit_).next());
  }
}

/// Injects the bug ZOOKEEPER-2959: the votes of learners count in an election.
template <class Types>
bool ReplicatedLogCore<Types>::injected_election_by_learners() const {
  const auto granted = std::ranges::count_if(campaign_->votes.entries(), &quorum::Tally::Entry::granted);
  return QUORATE_INJECTED_BUG(learners_elect) &&
         static_cast<std::size_t>(granted) >= quorum::majority_of(membership().voters.size());
}

/// Injects the bug R-14: a snapshot is installed although the log has its last entry, or is committed beyond it.
template <class Types>
bool ReplicatedLogCore<Types>::injected_forced_snapshot(EntryId id) const {
  return !is_leader() && (QUORATE_INJECTED_BUG(snapshot_lowers_commit) ||
                          (QUORATE_INJECTED_BUG(snapshot_drops_matching_log) && id.index > commit_));
}

}  // namespace quorate::consensus
