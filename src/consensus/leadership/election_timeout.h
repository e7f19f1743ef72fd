#pragma once
// Part of leader_based_core.h: the election timeout. It decides when a follower campaigns.

#include "consensus/leadership/leader_based_core.h"

namespace quorate::consensus {

/// Silence is measured in two steps. After one time-out a voter no longer refuses other candidates; after a random part
/// of another one it campaigns itself. So the random delay does not lengthen the time for which voters protect a dead
/// leader. A learner then only forgets the leader, so that it does not send clients and operators to a dead one.
template <class Self, class Point, class Leadership>
void LeaderBasedCore<Self, Point, Leadership>::on_election_timer() {
  const bool stands_by_leader = leader_sign_ == LeaderSign::fresh;
  if ((role_ == Role::follower || role_ == Role::learner) && stands_by_leader) {
    // A learner, too, may have become a voter without knowing it: then it must not refuse others forever (M-05).
    trace(Point::leader_silent, leader_.value());
    leader_sign_ = LeaderSign::silent;
    output_.set_timer(TimerKind::election, Duration(), config_.election_timeout);
  } else if (role_ == Role::learner) {
    if (!leader_.is_none()) {
      self().become_follower(NodeId(), Self::Cause::silence);
    }
  } else if (!is_leader()) {
    self().campaign();
  }
}

template <class Self, class Point, class Leadership>
void LeaderBasedCore<Self, Point, Leadership>::hear_leader() {
  leader_sign_ = LeaderSign::fresh;
  heard_any_leader_ = true;
  output_.set_timer(TimerKind::election, config_.election_timeout, config_.election_timeout);
}

template <class Self, class Point, class Leadership>
void LeaderBasedCore<Self, Point, Leadership>::expect_leader(LeaderSign sign) {
  leader_sign_ = sign;
  if (self().may_campaign()) {
    output_.set_timer(TimerKind::election, config_.election_timeout, 2 * config_.election_timeout);
  }
}

/// A broken link to the leader is a hint. The follower no longer refuses other candidates, and soon asks whether it
/// would be elected. If the others still hear the leader they refuse, and nothing has changed.
template <class Self, class Point, class Leadership>
void LeaderBasedCore<Self, Point, Leadership>::shorten_timeout_after_peer_down(NodeId node) {
  if (role_ == Role::learner && node == leader_) {
    leader_sign_ = LeaderSign::silent;
  }
  if (role_ != Role::follower || node != leader_ || !self().may_campaign()) {
    return;
  }
  trace(Point::peer_down_hastens_election, node.value());
  leader_sign_ = LeaderSign::silent;
  output_.set_timer(TimerKind::election, config_.heartbeat_interval / 20, config_.heartbeat_interval / 2);
}

/// A starting node has heard no leader. Once enough voters are connected a short wait is enough, because a live leader
/// sends a message at once to a node that connects.
template <class Self, class Point, class Leadership>
void LeaderBasedCore<Self, Point, Leadership>::shorten_timeout_when_connected() {
  const bool waits = role_ == Role::follower || role_ == Role::pre_candidate;
  if (!waits || heard_any_leader_ || !leader_.is_none() || !self().may_campaign()) {
    return;
  }
  const auto is_connected = [this](NodeId node) { return node == config_.self || links_.is_up(node); };
  if (self().can_elect(is_connected)) {
    trace(Point::connected_hastens_election, self().round());
    output_.set_timer(TimerKind::election, config_.heartbeat_interval / 2, 2 * config_.heartbeat_interval);
  }
}

}  // namespace quorate::consensus
