// Discarding the log, and snapshots for members that need discarded slots.
//
// The runtime reads, sends and stores the snapshot. A snapshot has only committed slots, so a replica can accept it
// from any node and in any ballot. Accepted values in later slots are kept, and stay undecided (P-10).

#include <algorithm>

#include "consensus/multipaxos/core.h"

namespace quorate::multipaxos {

using namespace consensus;  // NOLINT(google-build-using-namespace)

// ---- on the sender --------------------------------------------------------------------------------------

void MultiPaxosCore::send_snapshot(NodeId to, LogIndex requested) {
  if (std::ranges::find(snapshots_to_, to) != snapshots_to_.end()) {
    return;
  }
  trace(TracePoint::member_needs_snapshot, to.value(), requested.value());
  snapshots_to_.push_back(to);
  emit(SendSnapshot{.to = to, .min_index = log_.discarded().index});
}

/// Handles the result of a snapshot transfer. The receiver requests the slots after the snapshot itself, when the next
/// heartbeat arrives.
void MultiPaxosCore::handle(const SnapshotSent& input) {
  if (std::erase(snapshots_to_, input.to) == 0) {
    trace(TracePoint::late_snapshot_outcome_ignored, input.to.value());
    return;
  }
  trace(input.delivered ? TracePoint::snapshot_delivered : TracePoint::snapshot_not_delivered, input.to.value(),
        input.index.value());
  if (Follower* follower = leader_state_ && input.delivered ? find_follower(input.to) : nullptr; follower != nullptr) {
    follower->on_decided(std::min(input.index, chosen_));
    follower->resume();
    replicate_to(*follower);
  }
}

// ---- on the receiver ------------------------------------------------------------------------------------

void MultiPaxosCore::handle(const SnapshotOffered& input) {
  if (input.id.index <= commit_ || leader_state_) {
    trace(TracePoint::snapshot_offer_declined, input.id.index.value(), commit_.value());
    return;
  }
  trace(TracePoint::snapshot_requested, input.from.value(), input.id.index.value());
  emit(InstallSnapshot{.from = input.from, .id = input.id});
}

void MultiPaxosCore::handle(const SnapshotReceived& input) {
  if (input.id.index <= commit_ || leader_state_) {
    trace(TracePoint::snapshot_outrun_by_log, input.id.index.value(), commit_.value());
    return;
  }
  trace(TracePoint::snapshot_adopted, input.id.index.value(), log_.last().value());
  if (log_.last() > input.id.index) {
    trace(TracePoint::slots_kept_behind_snapshot, input.id.index.value(), log_.last().value());
  }
  if (input.id.term > state_.promised) {
    adopt_ballot(input.id.term, NodeId(), RoleCause::higher_message);
  } else if (campaign_) {
    // The snapshot may contain a membership change that was decided in a higher ballot, so abandon this campaign.
    become_follower(NodeId(), RoleCause::members_changed);
    reset_election_timer(LeaderContact::none);
  }
  output_.write().emplace_back(ResetTo{
      .snapshot = input.id, .membership = input.membership, .generation = input.generation, .keeps_later = true});
  log_write_seq_ = output_.issued();
  log_.discard_below(input.id);
  chosen_ = std::max(chosen_, input.id.index);
  commit_ = input.id.index;
  changes_.erase(changes_.begin(), changes_.upper_bound(commit_));
  const bool is_same = membership() == input.membership;
  memberships_ = MembershipHistory(input.membership, input.id);
  if (!is_same) {
    trace(TracePoint::membership_from_snapshot, input.id.index.value());
  }
  emit(ConfigurationChanged{.membership = membership(), .id = input.id, .committed = true, .member_urls = {}});
  if (!is_same) {
    apply_membership();
  }
  if (chosen_ > commit_) {
    advance_commit();
  }
  learn_watermark(watermark_);
  if (learning_) {
    learning_->requested = chosen_;
    continue_learning();
  }
}

}  // namespace quorate::multipaxos
