#pragma once
// Part of core.h: how a replica that does not lead rests and wakes (CoreConfig::may_rest). rest_of_leader.h has the
// other side.
//
// Such a replica stops its election timer in two cases. After Rest it trusts its leader as long as their link is up.
// Without a leader it waits until enough voters are linked for an election.
//
// Invariants: 1. a replica that wakes has an election timer. So a lost message only delays.
//             2. every request wakes a replica, and so does every sign that another member has no leader.
//             3. a replica starts no timer before its first PeerUp. So the runtime paces the groups of a starting node.

#include "consensus/prefix_log/core.h"

namespace quorate::consensus {

/// A replica that another member has woken trusts its linked leader for so many election time-outs. That member has
/// usually just restarted, and the leader's node may have thousands of groups to answer for.
inline constexpr Duration::rep kTimeoutsOfTrust = 3;
/// The largest factor by which failed elections widen the election time-out.
inline constexpr std::uint64_t kMaxElectionBackOff = 4;

// ---- beginning to rest ----------------------------------------------------------------------------------

template <class Types>
void PrefixLogCore<Types>::on(NodeId from, const Rest& message) {
  if (!follow(from)) {
    return;
  }
  learn_commit(message.commit);
  min_match_ = std::max(min_match_, std::min(message.min_match, commit_));
  if (verified_ < message.commit || is_damaged()) {
    trace(Point::rest_refused, from.value(), verified_.value());
    answer_heartbeat(from, 0, true);
  } else if (!forwarded_.is_empty()) {
    ask_leader_to_read(forwarded_.last_number());  // the request or its answer may be lost
  } else if (config_.may_rest && links_.is_up(from)) {
    stop_election_timer();
  }
}

template <class Types>
void PrefixLogCore<Types>::stop_election_timer() {
  is_resting_ = true;
  emit(CancelTimer{TimerKind::election});
}

// ---- waking ---------------------------------------------------------------------------------------------

/// Starts the election timer. The leader, if there is one, is trusted for so many time-outs.
template <class Types>
void PrefixLogCore<Types>::wake(Duration::rep timeouts) {
  is_resting_ = false;
  if (leader_.is_none()) {
    output_.set_timer(TimerKind::election, config_.election_timeout, 2 * config_.election_timeout);
    return;
  }
  trace(Point::follower_wakes, leader_.value());
  leader_sign_ = LeaderSign::fresh;
  output_.set_timer(TimerKind::election, timeouts * config_.election_timeout, timeouts * config_.election_timeout);
}

template <class Types>
void PrefixLogCore<Types>::wake_and_ask_leader(Duration::rep timeouts) {
  wake(timeouts);
  if (!leader_.is_none()) {
    send(leader_, Wake{.term = hard_.term});
  }
}

template <class Types>
void PrefixLogCore<Types>::wake_for_request(const Input& input) {
  if (!is_resting_ || lead_ || QUORATE_INJECTED_BUG(request_does_not_wake)) {
    return;
  }
  if (std::holds_alternative<Read>(input)) {
    wake(1);  // the forwarded read tells the leader
  } else if (std::holds_alternative<Propose>(input) || std::holds_alternative<Reconfigure>(input) ||
             std::holds_alternative<TransferLeadership>(input)) {
    wake_and_ask_leader(1);
  }
}

/// `from` has sent Wake, or has asked for a vote. So it is awake, and it does not lead.
template <class Types>
void PrefixLogCore<Types>::on_leader_sought(NodeId from) {
  if (!config_.may_rest) {
    return;
  }
  if (lead_) {
    note_awake(from);
  } else if (QUORATE_INJECTED_BUG(resting_follower_ignores_candidates)) {
    return;
  } else if (from == leader_) {
    distrust_leader();
  } else if (is_resting_ && !leader_.is_none()) {
    wake_and_ask_leader(kTimeoutsOfTrust);
  }
}

template <class Types>
void PrefixLogCore<Types>::distrust_leader() {
  trace(Point::leader_distrusted, leader_.value());
  is_resting_ = false;
  if (role_ == Role::learner) {
    output_.set_timer(TimerKind::election, config_.election_timeout, config_.election_timeout);
  }
  shorten_timeout_after_peer_down(leader_);
}

// ---- links ----------------------------------------------------------------------------------------------

template <class Types>
void PrefixLogCore<Types>::handle(const PeerDown& input) {
  if (!config_.may_rest) {
    Base::handle(input);
  } else if (links_.on_down(input) && input.node == leader_ &&
             !(is_resting_ && QUORATE_INJECTED_BUG(rests_without_link))) {
    distrust_leader();
  }
}

/// A leader that has restarted leads no more. Otherwise it gets a time-out to answer, so a link that is back soon
/// causes no election.
template <class Types>
void PrefixLogCore<Types>::on_link_to_leader(bool has_restarted) {
  if (has_restarted) {
    distrust_leader();
  } else {
    wake_and_ask_leader(1);
  }
}

/// True if this replica is a member, and enough voters are linked to elect a leader.
template <class Types>
bool PrefixLogCore<Types>::can_find_leader() const {
  return (may_campaign() || membership().contains(config_.self)) &&
         can_elect([this](NodeId node) { return node == config_.self || links_.is_up(node); });
}

// ---- without a leader -----------------------------------------------------------------------------------

/// Called after the election timer has left this replica without a leader.
template <class Types>
void PrefixLogCore<Types>::go_on_without_leader() {
  if (!can_find_leader()) {
    trace(Point::waits_for_links, hard_.term.value());
    stop_election_timer();
  } else if (!campaign_) {
    // A learner or a damaged replica sends no pre-vote, and a resting leader would never hear of it.
    if (!hard_.term.is_none()) {
      ask_voters(Wake{.term = hard_.term});
    }
    wake(1);
  }
}

/// Runs at the end of each step.
template <class Types>
void PrefixLogCore<Types>::follow_up_on_rest() {
  if (!config_.may_rest) {
    return;
  }
  if (lead_) {
    follow_up_on_leader_rest();
  } else if (is_resting_ && leader_.is_none() && can_find_leader()) {
    wake(1);
  }
}

/// Each term that has committed nothing widens the time-out. So the elections of many groups become rarer when a node
/// is too busy to finish them in time.
template <class Types>
Duration::rep PrefixLogCore<Types>::election_back_off() const {
  if (!config_.may_rest) {
    return 1;
  }
  const std::uint64_t failed = hard_.term.value() - log_.term_at(commit_).value_or(Term()).value();
  return static_cast<Duration::rep>(std::clamp<std::uint64_t>(failed, 1, kMaxElectionBackOff));
}

}  // namespace quorate::consensus
