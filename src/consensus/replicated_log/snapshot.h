#pragma once
// Part of core.h: discarding the log, and snapshots for followers that need discarded entries (paper, section 7).
//
// The runtime reads, sends and stores the snapshot. This file decides which follower needs one, which node accepts one,
// and how the log changes. A snapshot has only committed entries, so a replica can accept it from any node and in any
// term. It changes neither term nor vote, unless it shows a term that this node has not seen.

#include "consensus/replicated_log/core.h"

namespace quorate::consensus {

// ---- the leader -----------------------------------------------------------------------------------------

/// Called when the follower needs entries that the leader has discarded. The leader sends it no appends
/// until the runtime reports the result of the snapshot.
template <class Types>
void ReplicatedLogCore<Types>::send_snapshot(Progress& follower) {
  trace(Point::follower_needs_snapshot, follower.node().value(), log_.discarded().index.value());
  follower.await_snapshot();
  emit(SendSnapshot{.to = follower.node(), .min_index = log_.discarded().index});
}

template <class Types>
void ReplicatedLogCore<Types>::handle(const SnapshotSent& input) {
  Progress* follower = leader_state_ ? find_follower(input.to) : nullptr;
  if (follower == nullptr || follower->mode() != Progress::Mode::snapshot) {
    trace(Point::late_snapshot_outcome_ignored, input.to.value());
    return;
  }
  if (input.delivered) {
    trace(Point::snapshot_delivered, input.to.value(), input.index.value());
    // Probe at the snapshot's last entry, even if there are no entries to send. Otherwise the follower would have to
    // wait for the next write.
    const LogIndex received = std::min(input.index, log_.last_index());
    follower->probe_from(std::max(follower->match(), received).next());
    replicate_to(*follower, true);
    return;
  }
  trace(Point::snapshot_not_delivered, input.to.value());
  // The next probe is sent after the next heartbeat response. If the follower rejects it, another snapshot is sent.
  follower->probe_from(std::max(follower->match(), log_.discarded().index).next());
  follower->on_sent(follower->next().previous());
}

// ---- the follower ---------------------------------------------------------------------------------------

template <class Types>
bool ReplicatedLogCore<Types>::has_all_of(const EntryId& id) {
  if (id.index <= commit_) {
    return true;
  }
  if (!log_.has(id)) {
    return false;
  }
  // The snapshot's last entry is committed, and this log has that entry, so it also has all earlier ones. The later
  // entries must stay, because this node may have acknowledged them.
  set_commit(id.index);
  return true;
}

template <class Types>
void ReplicatedLogCore<Types>::handle(const SnapshotOffered& input) {
  if (has_all_of(input.id)) {
    trace(Point::snapshot_offer_declined, input.id.index.value(), commit_.value());
    return;
  }
  QUORATE_ASSERT(!is_leader(), "a leader has everything that was committed before its term", input.id.index, commit_);
  trace(Point::snapshot_requested, input.from.value(), input.id.index.value());
  emit(InstallSnapshot{.from = input.from, .id = input.id});
}

template <class Types>
void ReplicatedLogCore<Types>::handle(const SnapshotReceived& input) {
  if (has_all_of(input.id)) {
    trace(Point::snapshot_outrun_by_log, input.id.index.value(), commit_.value());
    return;
  }
  QUORATE_ASSERT(!is_leader(), "a leader has everything that was committed before its term", input.id.index, commit_);
  trace(Point::snapshot_adopted, input.id.index.value(), log_.last_index().value());
  if (input.id.term > hard_.term) {
    adopt_term(input.id.term, NodeId(), RoleCause::higher_snapshot);
  }
  output_.write().emplace_back(ResetTo{input.id, input.membership, input.generation});
  log_write_seq_ = output_.issued();
  // Drop the whole log. It did not contain the snapshot's last entry, so its entries from that index on can never be
  // committed.
  log_ = LogView(input.id);
  commit_ = input.id.index;
  verified_ = commit_;
  const bool is_same = membership() == input.membership;
  memberships_ = MembershipHistory(input.membership, input.id);
  if (!is_same) {
    trace(Point::membership_from_snapshot, input.id.index.value());
  }
  emit(ConfigurationChanged{.membership = membership(), .id = input.id, .committed = true, .member_urls = {}});
  if (!is_same) {
    apply_membership(RoleCause::members_of_snapshot);
  }
}

}  // namespace quorate::consensus
