#pragma once
// Part of leader_based_core.h: the election timeout. It decides when a follower campaigns.

#include "consensus/leadership/leader_based_core.h"

namespace quorate::consensus {

/// The election timer runs in two steps. After one timeout without a leader, a voter stops rejecting other candidates.
/// After a further random delay, it campaigns itself. With a single step, voters would keep rejecting candidates during
/// the random delay too. A learner cannot campaign: in the second step it only forgets the leader, so that it does not
/// send clients to a dead node.
template <class Self, class Point, class Leadership>
void LeaderBasedCore<Self, Point, Leadership>::on_election_timer() {
  const bool stands_by_leader = leader_contact_ == LeaderContact::fresh;
  if ((role_ == Role::follower || role_ == Role::learner) && stands_by_leader) {
    // Learners also stop trusting a silent leader. A learner may have been promoted without knowing it, and must not
    // reject candidates forever (M-05).
    trace(Point::leader_silent, leader_.value());
    leader_contact_ = LeaderContact::silent;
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
void LeaderBasedCore<Self, Point, Leadership>::on_leader_contact() {
  leader_contact_ = LeaderContact::fresh;
  heard_any_leader_ = true;
  suspicion_ = {};
  output_.set_timer(TimerKind::election, config_.election_timeout, config_.election_timeout);
}

template <class Self, class Point, class Leadership>
void LeaderBasedCore<Self, Point, Leadership>::reset_election_timer(LeaderContact leader_contact) {
  leader_contact_ = leader_contact;
  if (!self().may_campaign()) {
    return;
  }
  if (suspicion_.retries > 0 && suspicion_.round == self().round()) {
    --suspicion_.retries;
    output_.set_timer(TimerKind::election, config_.heartbeat_interval / 2, 3 * config_.heartbeat_interval / 2);
  } else {
    const Duration longest = 2 * self().election_back_off() * config_.election_timeout;
    output_.set_timer(TimerKind::election, config_.election_timeout, longest);
  }
}

/// A broken link to the leader suggests that the leader is down. The follower stops rejecting other candidates, and
/// soon starts a pre-vote. If the other voters still hear from the leader, they reject the pre-vote, and nothing
/// changes.
template <class Self, class Point, class Leadership>
void LeaderBasedCore<Self, Point, Leadership>::shorten_timeout_after_peer_down(NodeId node) {
  if (role_ == Role::learner && node == leader_) {
    leader_contact_ = LeaderContact::silent;
  }
  if (role_ != Role::follower || node != leader_ || !self().may_campaign()) {
    return;
  }
  trace(Point::peer_down_hastens_election, node.value());
  leader_contact_ = LeaderContact::silent;
  output_.set_timer(TimerKind::election, config_.heartbeat_interval / 20, config_.heartbeat_interval / 2);
}

/// Starts a pre-vote early when the leader is suspected. Each node monitors its own link, so the other voters may still
/// trust the leader and reject the first pre-vote. This node may be the only one whose log can win, so it retries at
/// short intervals until the regular election timeout has expired on every node. Without pre-vote, one wrong suspicion
/// would depose the leader, and with quiescing groups it would start too many elections. Such a node only stops
/// rejecting other candidates.
template <class Self, class Point, class Leadership>
void LeaderBasedCore<Self, Point, Leadership>::handle(const PeerSuspected& input) {
  if (input.node != leader_) {
    return;
  }
  leader_contact_ = LeaderContact::silent;
  if (!config_.pre_vote || config_.may_quiesce) {
    return;
  }
  trace(Point::leader_suspected, leader_.value());
  suspicion_ = {.leader = leader_, .round = self().round(), .retries = 2 * heartbeats_per_election_timeout(config_)};
  if (role_ == Role::follower && self().may_campaign()) {
    output_.set_timer(TimerKind::election, config_.heartbeat_interval / 20, config_.heartbeat_interval / 2);
  }
}

/// Shortens the election timeout of a node that has not heard from a leader since it started. Once enough voters are
/// connected, a short wait suffices, because a live leader immediately sends a message to any node that connects.
template <class Self, class Point, class Leadership>
void LeaderBasedCore<Self, Point, Leadership>::shorten_timeout_when_connected() {
  const bool waits = role_ == Role::follower || role_ == Role::pre_candidate;
  const bool has_known_leader = heard_any_leader_ || !leader_.is_none();
  if (!waits || has_known_leader || !self().may_campaign()) {
    return;
  }
  const auto is_connected = [this](NodeId node) { return node == config_.self || links_.is_up(node); };
  if (self().can_elect(is_connected)) {
    trace(Point::connected_hastens_election, self().round());
    output_.set_timer(TimerKind::election, config_.heartbeat_interval / 2, 2 * config_.heartbeat_interval);
  }
}

}  // namespace quorate::consensus
