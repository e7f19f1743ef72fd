// Phase 0: choosing the prospective leader. A response is not a promise, and nothing here is needed for safety: phase 1
// compares the histories again.
//
// Nodes are compared by the end of their history, then by id (Z-08). The id only breaks ties between nodes that are
// looking for a leader at the same time. Any other node supports the first node that asks, unless its own history is
// newer. So a node with a high id does not disturb an election that has nearly ended. If a node gets too few responses
// for a whole timeout, it supports a lower id too. That other node may be the only one that reaches a majority.

#include <algorithm>
#include <tuple>

#include "consensus/zab/core.h"

namespace quorate::zab {

using namespace consensus;  // NOLINT(google-build-using-namespace)

bool is_newer(const EntryId& a, const EntryId& b) { return std::tie(a.term, a.index) > std::tie(b.term, b.index); }

EntryId ZabCore::history_end() const {
  return is_newer(repair_.loss().end, log_.last()) ? repair_.loss().end : log_.last();
}

void ZabCore::become_pre_candidate() {
  trace(TracePoint::looks_for_leader, hard_.term.value());
  looks_again_ = role_ == Role::pre_candidate;
  begin_pre_campaign();
  highest_epoch_ = hard_.term;
  send_vote_request(Notification{.term = hard_.term, .last = history_end()});
  count_vote(config_.self, true, uncertain_tail_);
}

void ZabCore::on(NodeId from, const Notification& message) {
  const bool is_looking = (role_ == Role::pre_candidate && !looks_again_) || role_ == Role::candidate;
  const bool is_behind = is_newer(history_end(), message.last);
  const bool has_lower_id = is_looking && from < config_.self && !is_newer(message.last, history_end());
  const bool granted = repair_.may_vote() && !trusts_leader() && !is_behind && !has_lower_id;
  if (granted) {
    trace(TracePoint::notification_granted, from.value(), message.last.index.value());
  } else if (!repair_.may_vote()) {
    trace(Point::vote_refused_damaged, from.value(), message.term.value());
  } else if (trusts_leader()) {
    trace(TracePoint::notification_refused_leader_alive, from.value());
  } else {
    trace(is_behind ? TracePoint::notification_refused_history_behind : TracePoint::notification_refused_lower_id,
          from.value());
  }
  send(from, NotificationResponse{
                 .term = hard_.term, .requested = message.term, .granted = granted, .conditional = uncertain_tail_});
  if (granted && role_ == Role::pre_candidate) {
    become_follower(NodeId(), RoleCause::would_not_be_elected);
    reset_election_timer(LeaderContact::none);
  } else if (is_behind && role_ == Role::follower && !trusts_leader() && may_campaign()) {
    // This node has the newer history and would be the better leader, so it campaigns without waiting for its timeout.
    output_.set_timer(TimerKind::election, config_.heartbeat_interval / 20, config_.heartbeat_interval / 2);
  }
}

void ZabCore::on(NodeId from, const NotificationResponse& message) {
  if (role_ != Role::pre_candidate || message.requested != hard_.term) {
    trace(Point::stale_vote_ignored, from.value(), message.term.value());
    return;
  }
  highest_epoch_ = std::max(highest_epoch_, message.term);
  count_vote(from, message.granted, message.conditional);
}

}  // namespace quorate::zab
