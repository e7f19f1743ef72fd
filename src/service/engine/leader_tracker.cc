#include "service/engine/leader_tracker.h"

#include <algorithm>

namespace quorate::service {

void LeaderTracker::on_status(const consensus::CoreStatus& status, Instant now) {
  role_ = status.role;
  term_ = status.term;
  member_count_ = status.membership.voters.size();
  set_leader(status.leader, now);
}

void LeaderTracker::on_role_changed(const consensus::RoleChanged& change, Instant now) {
  role_ = change.to;
  term_ = change.term;
  set_leader(change.leader, now);
  if (change.is_suspicion) {
    // The leader is suspected after as little as a quarter of the election timeout. Postpone the recorded time of the
    // loss by the other three quarters, so that early suspicion does not make requests fail sooner.
    lost_ = now + 3 * election_timeout_ / 4;
  }
}

void LeaderTracker::set_leader(NodeId leader, Instant now) {
  if (leader.is_none() && (!leader_.is_none() || lost_ == Instant())) {
    lost_ = now;
  }
  last_tenure_ = has_leader() ? now - changed_ : last_tenure_;
  changed_ = now;
  leader_ = leader;
  if (!leader.is_none() && (leader != last_leader_ || term_ != last_leader_term_)) {
    last_leader_ = leader;
    last_leader_term_ = term_;
    elected_ = now;
  }
}

bool LeaderTracker::was_down_since(NodeId node, Instant since) const {
  const auto found = last_down_.find(node);
  return found != last_down_.end() && found->second >= since;
}

bool LeaderTracker::lost_quorum_since(Instant since) const {
  const auto down = static_cast<std::size_t>(
      std::ranges::count_if(last_down_, [since](const auto& entry) { return entry.second >= since; }));
  return member_count_ > 0 && member_count_ - std::min(down, member_count_) < member_count_ / 2 + 1;
}

Outcome LeaderTracker::choose_time_out(Instant began) const {
  // Only a newly elected leader reports timed_out_leader_lost, for requests that began shortly before its election.
  if (leader_ == self_ && began > elected_ - 2 * election_timeout_ && began < elected_) {
    return Outcome::timed_out_leader_lost;
  }
  if (leader_.is_none()) {
    return Outcome::timed_out;
  }
  const bool lost = leader_ == self_ ? lost_quorum_since(began) : was_down_since(leader_, began);
  return lost ? Outcome::timed_out_connection : Outcome::timed_out;
}

}  // namespace quorate::service
