// Phase 1: the prospective leader chooses an epoch above all that a quorum has accepted. A quorum promises to accept
// nothing from lower epochs, and each node reports where its history ends. The leader's history is then the newest in
// that quorum, so it has everything that was committed.
//
// Phase 2 begins for each follower after the last entry at which its history can match the leader's.

#include <algorithm>

#include "consensus/zab/core.h"

namespace quorate::zab {

using namespace consensus;  // NOLINT(google-build-using-namespace)

// ---- the prospective leader -----------------------------------------------------------------------------

void ZabCore::become_candidate(bool by_transfer) {
  const Term highest = role_ == Role::pre_candidate ? std::max(hard_.term, highest_epoch_) : hard_.term;
  histories_.clear();
  begin_campaign(highest.next(), by_transfer);
  send_vote_request(NewEpoch{.term = hard_.term, .by_transfer = by_transfer});
}

void ZabCore::on(NodeId from, const AckEpoch& message) {
  if (role_ != Role::candidate || message.term != hard_.term) {
    trace(Point::stale_vote_ignored, from.value(), message.term.value());
    return;
  }
  const bool is_behind = is_newer(message.last, history_end());
  if (message.promised && is_behind) {
    trace(TracePoint::newer_history_found, from.value(), message.last.index.value());
  }
  if (message.promised) {
    histories_.try_emplace(from, message.last);
  }
  count_vote(from, message.promised && !is_behind, message.conditional);
}

// ---- the voters -----------------------------------------------------------------------------------------

/// Handles a request to promise a new epoch. Each epoch is promised to at most one node, and the promise is durable
/// before it is sent.
void ZabCore::on(NodeId from, const NewEpoch& message) {
  if (message.term > hard_.term) {
    if (config_.check_quorum && !message.by_transfer && trusts_leader()) {
      trace(TracePoint::epoch_ignored_leader_alive, from.value(), message.term.value());
      return;
    }
    adopt_term(message.term, NodeId(), RoleCause::higher_campaign);
  }
  bool promised = false;
  if (message.term < hard_.term) {
    trace(Point::stale_message_ignored, from.value(), message.term.value());
  } else if (!repair_.may_vote()) {
    trace(Point::vote_refused_damaged, from.value(), message.term.value());
  } else if (hard_.vote == from) {
    trace(TracePoint::promise_repeated, from.value(), hard_.term.value());
    promised = true;
  } else if (!hard_.vote.is_none() || !leader_.is_none()) {
    trace(TracePoint::epoch_refused_already_promised, from.value(), hard_.term.value());
  } else {
    trace(uncertain_tail_ ? TracePoint::epoch_promised_conditionally : TracePoint::epoch_promised, from.value(),
          hard_.term.value());
    promised = true;
    hard_.vote = from;
    write_state();
    reset_election_timer(LeaderContact::none);
  }
  // Like every message, the response is sent only when the promise is durable.
  send(from, AckEpoch{.term = hard_.term, .last = history_end(), .promised = promised, .conditional = uncertain_tail_});
}

// ---- phase 2 --------------------------------------------------------------------------------------------

/// Returns the first index to send to `node`, based on the history that it reported in phase 1. A node that did not
/// promise has reported nothing, so the leader probes it at the end of the leader's own history.
LogIndex ZabCore::first_to_send(NodeId node) const {
  const auto reported = histories_.find(node);
  const EntryId last = reported == histories_.end() ? log_.last() : reported->second;
  return log_.last_at_or_below(last.index, last.term).index.next();
}

Message ZabCore::append_after(EntryId previous) const {
  if (previous.term == hard_.term) {
    return Broadcast{.term = hard_.term, .previous = previous.index, .commit = commit_};
  }
  return Sync{.term = hard_.term, .previous = previous, .commit = commit_};
}

}  // namespace quorate::zab
