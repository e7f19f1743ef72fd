#include "node/history/node_history.h"

#include <algorithm>
#include <utility>

namespace quorate::history {

using consensus::Role;

std::string_view name_of(EventKind kind) {
  switch (kind) {
    case EventKind::start: return "start";
    case EventKind::leader: return "leader";
    case EventKind::election: return "election";
    case EventKind::members: return "members";
    case EventKind::snapshot: return "snapshot";
    case EventKind::condition: return "condition";
    case EventKind::recovery: return "recovery";
  }
  return "";
}

void NodeHistory::add(Event event) {
  event.unix_ms = clock_.wall().unix_ms;
  if (!events_.empty() && events_.back().kind == event.kind && events_.back().text == event.text) {
    event.times = events_.back().times + 1;
    events_.pop_back();
  }
  events_.push_back(std::move(event));
  if (events_.size() > kMaxEvents) {
    events_.pop_front();
  }
}

void NodeHistory::on_role_changed(const consensus::RoleChanged& change, std::string_view leader) {
  const std::string in_term = " in term " + std::to_string(change.term.value());
  const std::string reason(change.reason);
  const bool is_campaign = change.to == Role::pre_candidate || change.to == Role::candidate;
  const bool was_campaign = change.from == Role::pre_candidate || change.from == Role::candidate;
  if (is_campaign && !was_campaign) {
    // The protocol only reports a timeout. If the link to the leader has just ended, that is the real cause.
    const bool was_unlinked = leader_unlinked_ && clock_.now() - *leader_unlinked_ < kSampleInterval;
    cause_ = was_unlinked ? "the connection to the leader ended" : change.reason;
    add(EventKind::election, "asks for votes: " + std::string(cause_));
  }
  if (change.from == Role::leader && change.to != Role::leader) {
    add(EventKind::leader, "no longer leads: " + reason);
  }
  const bool is_new = change.leader != leadership_.leader || change.term != term_;
  if (change.to == Role::leader) {
    add({.kind = EventKind::leader,
         .text = "leads" + in_term + ": " + std::string(cause_.empty() ? change.reason : cause_),
         .leader = change.leader,
         .term = change.term});
  } else if (!change.leader.is_none() && is_new) {
    add({.kind = EventKind::election,
         .text = "follows " + std::string(leader) + in_term,
         .leader = change.leader,
         .term = change.term});
  }
  if (is_new) {
    leadership_ = {.leader = change.leader,
                   .since_ms = clock_.wall().unix_ms,
                   .cause = change.to == Role::leader ? std::string(cause_) : ""};
    term_ = change.term;
  }
  if (!change.leader.is_none()) {
    last_leader_ = change.leader;
    leader_unlinked_.reset();
  }
}

void NodeHistory::on_peer_down(NodeId node) {
  if (node == last_leader_) {
    leader_unlinked_ = clock_.now();
  }
}

void NodeHistory::observe(Reading reading) {
  const Instant now = clock_.now();
  if (!std::exchange(has_first_, true)) {
    first_ = std::move(reading);
    began_ = now;
    return;
  }
  current_.longest_sync = std::max(current_.longest_sync, reading.longest_sync);
  for (const RoundTrip& trip : reading.round_trips) {
    const auto known = std::ranges::find(current_.round_trips, trip.node, &RoundTrip::node);
    if (known == current_.round_trips.end()) {
      current_.round_trips.push_back(trip);
    } else {
      known->time = std::max(known->time, trip.time);
    }
  }
  if (now - began_ < kSampleInterval) {
    return;
  }
  const std::uint64_t syncs = reading.syncs - first_.syncs;
  current_.unix_ms = clock_.wall().unix_ms;
  current_.mean_sync =
      syncs == 0 ? Duration() : (reading.sync_time - first_.sync_time) / static_cast<Duration::rep>(syncs);
  current_.committed = reading.commit.value() - std::min(first_.commit, reading.commit).value();
  samples_.push_back(std::exchange(current_, {}));
  if (samples_.size() > kMaxSamples) {
    samples_.pop_front();
  }
  first_ = std::move(reading);
  began_ = now;
}

}  // namespace quorate::history
