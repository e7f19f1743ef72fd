// Raft's election messages and their handlers. ../replicated_log/election.h counts the votes and changes roles.
// ../leadership/election_timeout.h decides when an election begins.
// Each trace point names the case that its branch handles. The scenarios in testdata/ show these names.

#include "consensus/raft/core.h"

namespace quorate::raft {

using namespace consensus;  // NOLINT(google-build-using-namespace)

// ---- asking for votes -----------------------------------------------------------------------------------

/// Pre-vote (thesis 9.6): asks whether this node could win the next term, without starting that term.
void RaftCore::become_pre_candidate() {
  trace(TracePoint::pre_vote_started, hard_.term.value());
  begin_pre_campaign();
  send_vote_request(PreVoteRequest{.term = hard_.term.next(), .last = log_.last()});
  count_vote(config_.self, true, uncertain_tail_);
}

/// Starts the next term, votes for this node, and requests the other votes (paper 5.2).
void RaftCore::become_candidate(bool by_transfer) {
  begin_campaign(hard_.term.next(), by_transfer);
  send_vote_request(VoteRequest{.term = hard_.term, .last = log_.last(), .by_transfer = by_transfer});
}

// ---- voting ---------------------------------------------------------------------------------------------

/// True if a log that ends at `last` is at least as up-to-date as this node's log (paper 5.4.1). If this node lost
/// entries to disk damage, `last` is also compared with the entry at which the log used to end.
bool RaftCore::is_up_to_date(const EntryId& last) const {
  const auto covers = [&last](const EntryId& own) {
    return last.term > own.term || (last.term == own.term && last.index >= own.index);
  };
  return covers(log_.last()) && covers(repair_.loss().end);
}

void RaftCore::on(NodeId from, const PreVoteRequest& message) {
  bool granted = false;
  if (!repair_.may_vote()) {
    trace(Point::vote_refused_damaged, from.value(), message.term.value());
  } else if (trusts_leader()) {
    trace(TracePoint::pre_vote_refused_leader_alive, from.value());
  } else if (message.term <= hard_.term) {
    trace(TracePoint::pre_vote_refused_old_term, from.value(), message.term.value());
  } else if (!is_up_to_date(message.last)) {
    trace(TracePoint::pre_vote_refused_log_behind, from.value());
  } else {
    trace(TracePoint::pre_vote_granted, from.value(), message.term.value());
    granted = true;
  }
  // The response carries this node's term, so that a node that fell behind can campaign with a higher one.
  send(from, PreVoteResponse{
                 .term = hard_.term, .requested = message.term, .granted = granted, .conditional = uncertain_tail_});
  if (granted && config_.may_quiesce) {
    yield_to(from, message);
  }
}

/// Postpones or abandons this node's campaign after it has granted a pre-vote. Of two pre-candidates with equal logs,
/// the one with the higher id continues. Random timeouts alone do not prevent split votes when a node that led
/// thousands of groups fails, because messages then take longer than the spread of the timeouts.
void RaftCore::yield_to(NodeId from, const PreVoteRequest& message) {
  if (role_ == Role::follower && leader_contact_ == LeaderContact::silent) {
    // Postpone this node's campaign, but only once (leader_contact_ is no longer `silent` afterwards). Otherwise a
    // candidate that cannot win could delay the campaign forever.
    reset_election_timer(LeaderContact::none);
  } else if (role_ == Role::pre_candidate && (message.last != log_.last() || from > config_.self)) {
    become_follower(NodeId(), RoleCause::would_not_be_elected);
  }
}

void RaftCore::on(NodeId from, const PreVoteResponse& message) {
  if (role_ != Role::pre_candidate || message.requested != hard_.term.next()) {
    trace(Point::stale_vote_ignored, from.value(), message.requested.value());
    return;
  }
  count_vote(from, message.granted, message.conditional);
}

/// The receiver of RequestVote (paper, figure 2). A node that hears from a leader ignores it (thesis 4.2.3).
void RaftCore::on(NodeId from, const VoteRequest& message) {
  if (message.term > hard_.term) {
    if (config_.check_quorum && !message.by_transfer && trusts_leader()) {
      trace(TracePoint::vote_ignored_leader_alive, from.value(), message.term.value());
      return;
    }
    adopt_term(message.term, NodeId(), RoleCause::higher_campaign);
  }
  bool granted = false;
  if (message.term < hard_.term) {
    trace(Point::stale_message_ignored, from.value(), message.term.value());
  } else if (!repair_.may_vote()) {
    trace(Point::vote_refused_damaged, from.value(), message.term.value());
  } else if (hard_.vote == from) {
    trace(TracePoint::vote_repeated, from.value(), hard_.term.value());
    granted = true;
  } else if (!hard_.vote.is_none() || !leader_.is_none()) {
    trace(TracePoint::vote_refused_already_voted, from.value(), hard_.term.value());
  } else if (!is_up_to_date(message.last)) {
    trace(TracePoint::vote_refused_log_behind, from.value(), hard_.term.value());
  } else {
    trace(uncertain_tail_ ? TracePoint::vote_granted_conditionally : TracePoint::vote_granted, from.value(),
          hard_.term.value());
    granted = true;
    hard_.vote = from;
    write_state();
    reset_election_timer(LeaderContact::none);
  }
  // Like every message, the response is sent only when the term and the vote are durable.
  send(from, VoteResponse{.term = hard_.term, .granted = granted, .conditional = uncertain_tail_});
}

void RaftCore::on(NodeId from, const VoteResponse& message) {
  if (role_ != Role::candidate || message.term != hard_.term) {
    trace(Point::stale_vote_ignored, from.value(), message.term.value());
    return;
  }
  count_vote(from, message.granted, message.conditional);
}

}  // namespace quorate::raft
