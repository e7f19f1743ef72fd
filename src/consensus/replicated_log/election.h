#pragma once
// Part of core.h: role changes and vote counting. Each protocol defines its own election messages. The election timers
// are in ../leadership/election_timeout.h.

#include "consensus/replicated_log/core.h"

namespace quorate::consensus {

/// The largest factor by which failed elections widen the election timeout.
inline constexpr std::uint64_t kMaxElectionBackOff = 4;

// ---- roles ----------------------------------------------------------------------------------------------

template <class Types>
void ReplicatedLogCore<Types>::change_role(Role role, NodeId leader, RoleCause cause) {
  QUORATE_ASSERT(is_role_transition(role_, role), "the table has every change of role", role_, role, describe(cause));
  const Role from = std::exchange(role_, role);
  const bool is_new_leader = leader != std::exchange(leader_, leader);
  if (role != Role::leader && leader_state_) {
    emit(CancelTimer{TimerKind::heartbeat});
  }
  if (from != role || is_new_leader) {
    drop_reads();
    emit(RoleChanged{.from = from,
                     .to = role,
                     .term = hard_.term,
                     .leader = leader,
                     .reason = describe(cause),
                     .is_suspicion = cause == RoleCause::suspicion,
                     .is_transfer = cause == RoleCause::transferred_leadership});
  }
  if (role != Role::leader) {
    leader_state_.reset();
  }
  if (role != Role::candidate && role != Role::pre_candidate) {
    campaign_.reset();
  }
}

/// Becomes a follower (or learner) without changing the term. `leader` is none if the leader is unknown.
template <class Types>
void ReplicatedLogCore<Types>::become_follower(NodeId leader, RoleCause cause) {
  change_role(may_campaign() ? Role::follower : Role::learner, leader, cause);
}

template <class Types>
void ReplicatedLogCore<Types>::adopt_term(Term term, NodeId leader, RoleCause cause) {
  QUORATE_ASSERT(term > hard_.term, "terms rise", term, hard_.term);
  trace(Point::higher_term_adopted, hard_.term.value(), term.value());
  hard_ = {term, NodeId()};
  write_state();
  verified_ = commit_;  // the new leader's log may differ: only committed entries are known to be in it
  leader_commit_ = LogIndex();
  // A learner stays quiesced, so that reset_election_timer() starts no timer for it.
  quiescence_.set_quiesced(config_.may_quiesce && !may_campaign());
  become_follower(leader, cause);
  reset_election_timer(LeaderContact::none);
}

template <class Types>
void ReplicatedLogCore<Types>::campaign() {
  if (repair_.is_damaged()) {
    trace(Point::damaged_waits_for_leader, hard_.term.value());
    become_follower(NodeId(), RoleCause::silence);
    reset_election_timer(LeaderContact::none);
    return;
  }
  if (config_.pre_vote && !is_sole_voter()) {
    self().become_pre_candidate();
  } else {
    self().become_candidate(false);
  }
}

template <class Types>
void ReplicatedLogCore<Types>::begin_pre_campaign() {
  change_role(Role::pre_candidate, NodeId(), suspects_leader() ? RoleCause::suspicion : RoleCause::silence);
  campaign_.emplace();
  reset_election_timer(LeaderContact::none);
}

template <class Types>
void ReplicatedLogCore<Types>::begin_campaign(Term term, bool by_transfer) {
  hard_ = {term, config_.self};
  trace(Point::campaign_started, hard_.term.value());
  write_state();
  verified_ = commit_;
  leader_commit_ = LogIndex();
  quiescence_.set_quiesced(false);
  change_role(Role::candidate, NodeId(), by_transfer ? RoleCause::transferred_leadership : RoleCause::would_be_elected);
  campaign_.emplace();
  campaign_->by_transfer = by_transfer;
  campaign_->own_vote = output_.state_write();
  reset_election_timer(LeaderContact::none);
}

template <class Types>
void ReplicatedLogCore<Types>::become_leader() {
  trace(Point::leader_elected, hard_.term.value());
  emit(CancelTimer{TimerKind::election});
  change_role(Role::leader, config_.self, RoleCause::elected);
  leader_contact_ = LeaderContact::none;
  heard_any_leader_ = true;
  suspicion_ = {};
  quiescence_.set_quiesced(false);
  uncertain_tail_ = false;
  leader_state_.emplace();
  for (const NodeId node : membership().all_nodes()) {
    if (node != config_.self) {
      leader_state_->followers.emplace_back(node, self().first_to_send(node));
    }
  }
  verified_ = log_.last_index();
  start_heartbeats();
  append_noop();
}

/// Retries a new group's first campaigns quickly. They often fail just because the other replicas do not exist yet.
template <class Types>
void ReplicatedLogCore<Types>::hasten_first_election(Duration delay) {
  const bool is_first_election = quick_campaigns_ > 0 && !heard_any_leader_ && hard_.vote.is_none();
  if (is_first_election && may_campaign() && context().can_find_leader()) {
    quiescence_.set_quiesced(false);
    output_.set_timer(TimerKind::election, delay, delay);
  }
}

/// The back-off factor for the election timeout. If quiescence is enabled, it grows with each term that commits
/// nothing, so that a node that is overloaded by the elections of many groups starts them less often.
template <class Types>
Duration::rep ReplicatedLogCore<Types>::election_back_off() const {
  if (!config_.may_quiesce) {
    return 1;
  }
  const std::uint64_t failed = hard_.term.value() - log_.term_at(commit_).value_or(Term()).value();
  return static_cast<Duration::rep>(std::clamp<std::uint64_t>(failed, 1, kMaxElectionBackOff));
}

// ---- votes ----------------------------------------------------------------------------------------------

template <class Types>
void ReplicatedLogCore<Types>::count_vote(NodeId from, bool granted, bool conditional) {
  campaign_->votes.record(from, granted);
  if (!granted || !conditional) {
    campaign_->unconditional_votes.record(from, granted);
  }
  check_campaign();
}

template <class Types>
void ReplicatedLogCore<Types>::check_campaign() {
  const bool has_unconditional_quorum = campaign_->unconditional_votes.outcome(voters()) == quorum::Outcome::won;
  const bool is_unanimous = campaign_->votes.is_unanimous(voters());
  if (has_unconditional_quorum || is_unanimous) {
    if (!has_unconditional_quorum) {
      // All voters have granted their votes, so no voter's log is more up to date than this node's. Conditional votes
      // (from damaged disks) therefore count too.
      trace(Point::elected_unanimously, hard_.term.value());
    }
    if (role_ == Role::pre_candidate) {
      self().become_candidate(false);
    } else {
      become_leader();
    }
    return;
  }
  if (role_ == Role::pre_candidate && campaign_->votes.outcome(voters()) == quorum::Outcome::lost) {
    trace(Point::pre_vote_lost, hard_.term.value());
    become_follower(NodeId(), RoleCause::would_not_be_elected);
    return;
  }
  if (role_ == Role::candidate) {
    retry_split_vote();
  }
}

/// Detects a split vote: every reachable voter has responded, yet there is no majority, so another node campaigned at
/// the same time. The candidate then retries after a short delay. Without pre-vote a retry could depose a leader, so in
/// that case the candidate waits for the whole election timeout.
template <class Types>
void ReplicatedLogCore<Types>::retry_split_vote() {
  if (!config_.pre_vote || !campaign_->own_vote.is_none()) {
    return;
  }
  for (const NodeId node : links_.up()) {
    if (membership().is_voter(node) && node != suspicion_.leader &&
        campaign_->votes.vote_of(node) == quorum::Vote::none) {
      return;
    }
  }
  const bool has_response = campaign_->votes.entries().size() > 1;
  if (has_response) {
    trace(Point::split_vote_retried, hard_.term.value());
    output_.set_timer(TimerKind::election, config_.heartbeat_interval / 2, 2 * config_.heartbeat_interval);
  }
}

}  // namespace quorate::consensus
