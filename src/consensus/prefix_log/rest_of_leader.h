#pragma once
// Part of core.h: when a leader rests, and when it wakes (CoreConfig::may_rest). rest_of_follower.h has the other side.
//
// A leader is idle when its whole log is committed, a quorum of linked voters has it, and no request waits. It then
// sends Rest to each follower that has the whole log, and stops its heartbeats. Rest needs no answer: a follower that
// misses it times out and asks.
//
// Invariants: 1. between steps a resting leader is idle.
//             2. a linked follower that is behind gets heartbeats, at growing intervals. They wake no other follower.
//             3. safety does not depend on rest: commits and reads need the answers of a quorum, as always.

#include "consensus/prefix_log/core.h"

namespace quorate::consensus {

template <class Types>
bool PrefixLogCore<Types>::is_caught_up(const Progress& follower) const {
  return links_.is_up(follower.node()) && follower.mode() == Progress::Mode::replicate &&
         follower.match() == log_.last_index() && !follower.is_in_repair();
}

/// A follower without a link is not awaited: its PeerUp comes first. So a group rests while a member is down.
template <class Types>
bool PrefixLogCore<Types>::is_awaited(const Progress& follower) const {
  return links_.is_up(follower.node()) && !is_caught_up(follower) && !QUORATE_INJECTED_BUG(rests_without_member);
}

template <class Types>
bool PrefixLogCore<Types>::awaits_follower() const {
  return std::ranges::any_of(lead_->followers, [this](const Progress& follower) { return is_awaited(follower); });
}

template <class Types>
bool PrefixLogCore<Types>::is_idle() const {
  if (!config_.may_rest || !lead_ || commit_ != log_.last_index() || lead_->own_match != commit_ ||
      !lead_->reads.is_empty() || lead_->transfer || !is_voter()) {
    return false;
  }
  const auto has_all = [this](NodeId node) {
    const Progress* follower = find_follower(node);
    return node == config_.self || (follower != nullptr && is_caught_up(*follower));
  };
  return can_elect(has_all) || (is_resting_ && QUORATE_INJECTED_BUG(rests_without_quorum));
}

/// Called when a commit index is due in a message of its own. Rest carries it instead, so a single write costs no
/// additional message.
template <class Types>
void PrefixLogCore<Types>::rest_in_place_of_notice() {
  if (!is_resting_ && is_idle() && !awaits_follower()) {
    emit(CancelTimer{TimerKind::heartbeat});
    begin_leader_rest();
    send_rest();
  }
}

/// The heartbeat timer of an idle leader. It does not check its quorum: the links do that.
template <class Types>
void PrefixLogCore<Types>::on_idle_heartbeat_timer() {
  if (!is_resting_) {
    begin_leader_rest();
  }
  for (Progress& follower : lead_->followers) {
    if (is_awaited(follower)) {
      follower.on_heartbeat_tick();
      send(follower.node(), heartbeat(true));
    }
  }
  const std::uint64_t longest = 2 * heartbeats_per_election_timeout(config_);
  set_pause(awaits_follower() ? std::clamp<std::uint64_t>(2 * lead_->pause, 1, longest) : 0);
}

template <class Types>
void PrefixLogCore<Types>::begin_leader_rest() {
  trace(Point::leader_rests, commit_.value());
  is_resting_ = true;
}

template <class Types>
void PrefixLogCore<Types>::set_pause(std::uint64_t heartbeats) {
  lead_->pause = heartbeats;
  if (heartbeats == 0) {
    emit(CancelTimer{TimerKind::heartbeat});
    return;
  }
  const Duration delay = config_.heartbeat_interval * static_cast<Duration::rep>(heartbeats);
  output_.set_timer(TimerKind::heartbeat, delay, delay);
}

/// An awaited follower that answers has an election timer. Its heartbeats must come in time.
template <class Types>
void PrefixLogCore<Types>::shorten_pause_for(NodeId node) {
  const std::uint64_t in_time = std::max<std::uint64_t>(heartbeats_per_election_timeout(config_) / 2, 1);
  const Progress* follower = lead_ && lead_->pause > in_time ? find_follower(node) : nullptr;
  if (follower != nullptr && is_awaited(*follower)) {
    set_pause(in_time);
  }
}

template <class Types>
void PrefixLogCore<Types>::note_awake(NodeId node) {
  if (Progress* follower = lead_ ? find_follower(node) : nullptr; follower != nullptr) {
    follower->rests_at = LogIndex();
  }
}

template <class Types>
void PrefixLogCore<Types>::send_rest() {
  const LogIndex before = std::exchange(min_match_, std::max(min_match_, lowest_match()));
  // When the last member has caught up, those that rest already must learn it. Then they can discard their logs.
  const bool all_have_all = min_match_ == commit_ && before < min_match_;
  for (Progress& follower : lead_->followers) {
    if (is_caught_up(follower) && (follower.rests_at != commit_ || all_have_all)) {
      follower.rests_at = commit_;
      follower.commit_sent = commit_;
      send(follower.node(), Rest{.term = hard_.term, .commit = commit_, .min_match = min_match_});
    }
  }
}

/// Runs at the end of each step. So every input that ends the idleness wakes the leader, whatever it is.
template <class Types>
void PrefixLogCore<Types>::follow_up_on_leader_rest() {
  if (!is_resting_) {
    is_resting_ = lead_->followers.empty() && is_idle();  // a leader without followers has no heartbeat timer
    return;
  }
  if (!is_idle()) {
    trace(Point::leader_wakes, commit_.value());
    is_resting_ = false;
    lead_->pause = 0;
    lead_->silent_ticks = 0;
    start_heartbeats();
    return;
  }
  send_rest();
  if (const bool awaits = awaits_follower(); awaits != (lead_->pause != 0)) {
    set_pause(awaits ? 1 : 0);
  }
}

}  // namespace quorate::consensus
