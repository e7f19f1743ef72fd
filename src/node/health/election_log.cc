#include "node/health/election_log.h"

#include <algorithm>
#include <utility>

namespace quorate::health {

using consensus::Role;

void ElectionLog::on_role_changed(Instant now, const consensus::RoleChanged& change,
                                  std::span<const peer::LinkStatus> links) {
  if (!leader_.is_none() && (change.leader != leader_ || change.term != term_)) {
    add_loss(now, change, links);
  }
  leader_ = change.leader;
  const bool is_electing = !losses_.empty() && !losses_.back().has_successor;
  // This also covers a leader of Multi-Paxos that steps down to prepare again after a membership change.
  if (is_electing && change.is_transfer) {
    losses_.back().election.cause = ElectionCause::transfer;
    losses_.back().incarnation = {};
  }
  if (leader_.is_none()) {
    return;
  }
  if (is_electing) {
    losses_.back().has_successor = true;
    if (change.term == term_) {
      losses_.pop_back();  // the leader has stayed
    }
  }
  term_ = change.term;
}

void ElectionLog::add_loss(Instant now, const consensus::RoleChanged& change, std::span<const peer::LinkStatus> links) {
  if (losses_.size() == kMaxElections) {
    losses_.erase(losses_.begin());
  }
  Loss& loss = losses_.emplace_back(Loss{.election = {.term = term_, .leader = leader_}, .at = now});
  ElectionCause& cause = loss.election.cause;
  const auto link = std::ranges::find(links, leader_, &peer::LinkStatus::node);
  if (link == links.end()) {
    const bool has_stepped_down = leader_ == self_ && change.to == Role::follower && change.term == term_;
    cause = has_stepped_down ? ElectionCause::quorum_lost : ElectionCause::unknown;
  } else if (!link->up || change.is_suspicion) {
    const bool was_closed = link->closed_connections > closed_connections_[leader_];
    cause = was_closed ? ElectionCause::connection_closed : ElectionCause::link_silent;
    loss.incarnation = link->instance.incarnation;
  } else if (change.to == Role::pre_candidate || change.to == Role::candidate) {
    cause = ElectionCause::no_heartbeats;
  }
}

void ElectionLog::observe(Instant now, const Reading& reading) {
  std::uint64_t late_heartbeats = 0;
  for (const peer::LinkStatus& link : reading.links) {
    late_heartbeats += link.late_heartbeats;
    if (link.up) {
      closed_connections_[link.node] = link.closed_connections;
    }
  }
  // A short pause can fall between two readings, but it delays a heartbeat.
  const bool has_late_heartbeat = late_heartbeats > std::exchange(late_heartbeats_, late_heartbeats);
  if (has_late_heartbeat || reading.lateness >= election_timeout_ / 5) {
    note_stall(now, reading.lateness, ElectionCause::loop_stalled);
  }
  if (reading.longest_sync >= election_timeout_ / 2) {
    note_stall(now, reading.longest_sync, ElectionCause::disk_stalled);
  }
  for (Loss& loss : losses_) {
    check_restart(now, reading.links, loss);
    for (const auto& [cause, stall] : stalls_) {
      if (loss.election.leader == self_ && stall.from <= loss.at && loss.at <= stall.until) {
        loss.election.cause = std::max(loss.election.cause, cause);
      }
    }
  }
}

/// The stall has ended at some time since the last reading. The leader may learn of its successor a little later.
void ElectionLog::note_stall(Instant now, Duration length, ElectionCause cause) {
  stalls_[cause] = {.from = now - length - std::chrono::seconds(1), .until = now + election_timeout_};
}

/// The first process that is linked after the loss decides. The link to a dead leader can stay up for one timeout.
void ElectionLog::check_restart(Instant now, std::span<const peer::LinkStatus> links, Loss& loss) const {
  const auto link = std::ranges::find(links, loss.election.leader, &peer::LinkStatus::node);
  if (loss.incarnation.is_none() || link == links.end() || !link->up) {
    return;
  }
  if (link->instance.incarnation != loss.incarnation) {
    loss.election.cause = ElectionCause::restarted;
  } else if (now - loss.at > election_timeout_) {
    loss.incarnation = {};
  }
}

std::vector<Election> ElectionLog::recent(Instant now) const {
  std::vector<Election> elections;
  for (const Loss& loss : losses_) {
    if (loss.has_successor && loss.election.cause != ElectionCause::unknown && now - loss.at < kMemory) {
      elections.push_back(loss.election);
      elections.back().age = now - loss.at;
    }
  }
  return elections;
}

}  // namespace quorate::health
