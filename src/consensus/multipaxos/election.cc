// Elections: pre-votes and role changes. The timers are in leadership/election_timeout.h.

#include <utility>

#include "base/assert.h"
#include "consensus/multipaxos/core.h"

namespace quorate::multipaxos {

using namespace consensus;  // NOLINT(google-build-using-namespace)

// ---- roles ----------------------------------------------------------------------------------------------

void MultiPaxosCore::change_role(Role role, NodeId leader, RoleCause cause) {
  const Role from = std::exchange(role_, role);
  const bool is_new_leader = leader != std::exchange(leader_, leader);
  if (role != Role::leader && leader_state_) {
    emit(CancelTimer{TimerKind::heartbeat});
    drop(leader_state_->waiting);
    snapshots_to_.clear();  // the runtime cancels these transfers when the leader steps down
    if (written_decided_ < chosen_) {
      // On stepping down, forget that the slots after `commit_` are chosen, since that was never persisted. One of them
      // may remove this node, yet the others may need its vote to decide that slot again. So this node keeps voting
      // until a leader tells it that the removal is decided.
      chosen_ = commit_;
    }
  }
  if (from != role || is_new_leader) {
    drop_reads();
    emit(RoleChanged{.from = from,
                     .to = role,
                     .term = state_.promised,
                     .leader = leader,
                     .reason = describe(cause),
                     .is_suspicion = cause == RoleCause::suspicion,
                     .is_transfer = cause == RoleCause::transferred_leadership});
  }
  if (role != Role::leader) {
    leader_state_.reset();
  }
  if (role != Role::candidate && role != Role::pre_candidate) {
    if (from == Role::candidate) {
      learning_.reset();  // not after a pre-vote: the leader's response may still be on its way
    }
    campaign_.reset();
  }
}

/// Becomes a follower (or learner) without changing the promised ballot. `leader` is none if the leader is unknown.
void MultiPaxosCore::become_follower(NodeId leader, RoleCause cause) {
  change_role(is_voter() ? Role::follower : Role::learner, leader, cause);
}

void MultiPaxosCore::adopt_ballot(Term ballot, NodeId leader, RoleCause cause) {
  QUORATE_ASSERT(ballot > state_.promised, "promises rise", ballot, state_.promised);
  TracePoint met = TracePoint::ballot_adopted;
  if (is_leader()) {
    met = TracePoint::pre_empted;
  } else if (is_preparing()) {
    met = TracePoint::duel_lost;
  }
  trace(met, round(), Ballot::of(ballot).round);
  state_.promised = ballot;
  state_.proposer = leader;
  write_state();
  watermark_ = chosen_;
  learning_.reset();
  become_follower(leader, cause);
  reset_election_timer(LeaderContact::none);
}

// ---- pre-votes ------------------------------------------------------------------------------------------

/// Starts an election by asking whether the other voters would promise, like Raft's pre-vote. This keeps a node that
/// rejoins the group from deposing the leader.
void MultiPaxosCore::campaign() {
  if (is_damaged()) {
    trace(TracePoint::damaged_waits_for_leader, round());
    become_follower(NodeId(), RoleCause::silence);
    reset_election_timer(LeaderContact::none);
    return;
  }
  if (!config_.pre_vote || is_sole_voter()) {
    prepare(false);
    return;
  }
  const Term ballot = next_ballot(state_.promised, config_.self);
  trace(TracePoint::pre_vote_started, Ballot::of(ballot).round);
  change_role(Role::pre_candidate, NodeId(), suspects_leader() ? RoleCause::suspicion : RoleCause::silence);
  campaign_.emplace();
  campaign_->ballot = ballot;
  reset_election_timer(LeaderContact::none);
  const Buffer bytes = encode(PreVoteRequest{.ballot = ballot, .decided = commit_});
  for (const NodeId node : voters()) {
    if (node != config_.self) {
      output_.send_urgent(node, bytes);
    }
  }
  campaign_->tally.record(config_.self, true);
  if (!is_uncertain()) {
    campaign_->unconditional_tally.record(config_.self, true);
  }
}

void MultiPaxosCore::on(NodeId from, const PreVoteRequest& message) {
  bool granted = false;
  if (trusts_leader()) {
    trace(TracePoint::pre_vote_refused_leader_alive, from.value());
  } else if (message.ballot <= state_.promised) {
    trace(TracePoint::pre_vote_refused_old_ballot, from.value(), Ballot::of(message.ballot).round);
  } else if (is_damaged()) {
    trace(TracePoint::damaged_promises_nothing, from.value(), Ballot::of(message.ballot).round);
  } else {
    trace(TracePoint::pre_vote_granted, from.value(), Ballot::of(message.ballot).round);
    granted = true;
  }
  // The response carries this node's ballot, so that a node that fell behind can retry with a higher one.
  send(from,
       PreVoteResponse{
           .ballot = state_.promised, .requested = message.ballot, .granted = granted, .conditional = is_uncertain()});
}

void MultiPaxosCore::on(NodeId from, const PreVoteResponse& message) {
  if (role_ != Role::pre_candidate || message.requested != campaign_->ballot) {
    trace(TracePoint::stale_message_ignored, from.value(), Ballot::of(message.requested).round);
    return;
  }
  campaign_->tally.record(from, message.granted);
  if (!message.granted || !message.conditional) {
    campaign_->unconditional_tally.record(from, message.granted);
  }
  check_pre_vote();
}

void MultiPaxosCore::check_pre_vote() {
  std::size_t unconditional = 0;
  std::size_t granted = 0;
  std::size_t refused = 0;
  for (const NodeId node : voters()) {
    unconditional += campaign_->unconditional_tally.vote_of(node) == quorum::Vote::granted ? 1U : 0U;
    granted += campaign_->tally.vote_of(node) == quorum::Vote::granted ? 1U : 0U;
    refused += campaign_->tally.vote_of(node) == quorum::Vote::rejected ? 1U : 0U;
  }
  const std::size_t enough = needed(Phase::one, voters().size());
  if (unconditional >= enough || granted == voters().size()) {
    prepare(false);
  } else if (refused + enough > voters().size()) {
    trace(TracePoint::pre_vote_lost, Ballot::of(campaign_->ballot).round);
    become_follower(NodeId(), RoleCause::would_not_be_elected);
  }
}

}  // namespace quorate::multipaxos
