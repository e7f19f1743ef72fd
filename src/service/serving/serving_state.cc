#include "service/serving/serving_state.h"

#include <algorithm>
#include <string_view>
#include <utility>

#include "base/assert.h"

namespace quorate::service {
namespace {

/// A member that has served for this many times `max_lag` gets the shortest probation again.
constexpr int kTimeToForgetLag = 20;
/// While entries arrive as fast as the link allows, the lag of a serving member grows this many times more slowly. One
/// large entry may take seconds, and the member is current right after it.
constexpr int kSlowLinkFactor = 4;

bool is_legal(ServingState::Phase from, ServingState::Phase to) {
  using enum ServingState::Phase;
  switch (from) {
    case awaiting_leader:
    case catching_up: return to != on_probation;
    case serving: return to == behind;
    case behind: return to == on_probation || to == serving;
    case on_probation: return to == behind || to == serving;
    case quarantined: return false;
  }
  return false;
}

std::string_view explanation_of(Obstacle obstacle) {
  switch (obstacle) {
    case Obstacle::none:
    case Obstacle::quarantine: break;
    case Obstacle::log_repair: return ": its log is being repaired";
    case Obstacle::full_disk: return ": its disk is full, so it takes no entries";
    case Obstacle::full_inodes: return ": its disk is out of inodes, so it takes no entries";
    case Obstacle::full_memory: return ": its memory is full, so it takes no entries";
    case Obstacle::slow_disk: return ": its disk is slow or hangs";
    case Obstacle::snapshot: return ": it is receiving a snapshot";
    case Obstacle::removal: return ": it was removed";
    case Obstacle::slow_link: return ": its link from the leader is saturated";
    case Obstacle::cpu_limit: return ": it lacks CPU";
  }
  return {};
}

}  // namespace

ServingState::ServingState(Instant now, Duration election_timeout, Duration max_lag)
    : start_limit_(kStartTimeouts * election_timeout),
      max_lag_(max_lag),
      started_(now),
      last_tick_(now),
      meter_(max_lag),
      since_(now) {}

// ---- transitions --------------------------------------------------------------------------------------------

void ServingState::become(Phase next, Instant now) {
  if (next == phase_) {
    return;
  }
  QUORATE_ASSERT(is_legal(phase_, next), "the diagram has this transition", std::to_underlying(phase_),
                 std::to_underlying(next));
  if (phase_ == Phase::serving) {
    probation_ = next_probation(now);
  }
  phase_ = next;
  since_ = now;
}

void ServingState::on_leader_changed(bool has_leader, Instant now) {
  if (phase_ == Phase::awaiting_leader || phase_ == Phase::catching_up) {
    become(has_leader ? Phase::catching_up : Phase::awaiting_leader, now);
  }
}

/// The read index may be from before a long snapshot transfer, so it does not show that the member is current.
void ServingState::on_caught_up(LogIndex applied, Instant now) {
  if (phase_ == Phase::awaiting_leader || phase_ == Phase::catching_up) {
    become(is_current(meter_.lag_at(applied)) ? Phase::serving : Phase::behind, now);
  }
}

void ServingState::on_tick(const ServingFacts& facts, Instant now) {
  if (phase_ == Phase::awaiting_leader && last_tick_ == started_) {
    since_ = now;  // the time to open the store does not count
  }
  const Duration elapsed = now - std::exchange(last_tick_, now);
  const bool waits_for_link = is_serving() && facts.obstacle == Obstacle::slow_link;
  meter_.observe(facts.progress, waits_for_link ? elapsed / kSlowLinkFactor : elapsed);
  obstacle_ = facts.obstacle;
  become(next_phase(facts, now), now);
}

ServingState::Phase ServingState::next_phase(const ServingFacts& facts, Instant now) const {
  if (facts.obstacle == Obstacle::removal && has_caught_up()) {
    return Phase::behind;
  }
  const Duration lag = std::max(meter_.lag_at(facts.applied), facts.snapshot_time);
  // Probation protects clients from flapping, but must not leave them with only a few members.
  const Duration probation = facts.do_most_voters_serve ? probation_ : Duration();
  switch (phase_) {
    case Phase::awaiting_leader:
    case Phase::catching_up: return facts.obstacle == Obstacle::quarantine ? Phase::quarantined : phase_;
    case Phase::serving: return lag >= max_lag_ ? Phase::behind : phase_;
    case Phase::behind:
      if (is_behind_since_start() && is_overdue(now) && lag < max_lag_ * 2 / 3) {
        return Phase::serving;  // it would serve with this lag if it had not restarted, and a rollout waits for it
      }
      if (!is_current(lag)) {
        return phase_;
      }
      return probation == Duration() ? Phase::serving : Phase::on_probation;
    case Phase::on_probation:
      if (!is_current(lag)) {
        return Phase::behind;
      }
      return now - since_ >= probation ? Phase::serving : phase_;
    case Phase::quarantined: break;
  }
  return phase_;
}

/// A member may be too slow only while it has clients. So the probation doubles each time that it soon lags again.
Duration ServingState::next_probation(Instant now) const {
  const Duration shortest = max_lag_ * 2 / 3;
  const bool is_relapse = now - since_ < kTimeToForgetLag * max_lag_;
  return is_relapse ? std::clamp(2 * probation_, shortest, kLongestProbation * max_lag_) : shortest;
}

/// Far below `max_lag`, so that a steady lag cannot make the member come and go.
bool ServingState::is_current(Duration lag) const { return lag <= max_lag_ / 5; }

// ---- what the state means -----------------------------------------------------------------------------------

Outcome ServingState::catch_up_state() const {
  if (has_caught_up()) {
    return Outcome::ok;
  }
  return phase_ == Phase::catching_up ? Outcome::catching_up : Outcome::waits_for_leader;
}

Instant ServingState::waits_until() const { return phase_ == Phase::quarantined ? started_ : started_ + start_limit_; }

bool ServingState::is_far_behind(Instant now) const {
  return phase_ == Phase::behind || phase_ == Phase::quarantined || (phase_ == Phase::catching_up && is_overdue(now));
}

bool ServingState::sends_clients_away(Instant now) const { return is_far_behind(now) || phase_ == Phase::on_probation; }

bool ServingState::holds_new_clients(Instant now) const {
  const bool needs_operator = is_full_resource(obstacle_) || obstacle_ == Obstacle::slow_disk;
  const bool may_be_stuck =
      phase_ == Phase::awaiting_leader || is_behind_since_start() || (phase_ == Phase::catching_up && needs_operator);
  if (may_be_stuck) {
    return !is_overdue(now);
  }
  return phase_ == Phase::catching_up;
}

std::string ServingState::reason() const {
  switch (phase_) {
    case Phase::awaiting_leader: return "it has started and is waiting for a majority";
    case Phase::catching_up: return "it is still catching up" + std::string(explanation_of(obstacle_));
    case Phase::serving: break;
    case Phase::behind: return "it is behind the other members" + std::string(explanation_of(obstacle_));
    case Phase::on_probation: return "it was behind the other members, and must keep up with them for a few seconds";
    case Phase::quarantined: return "it is quarantined, because its history differs from the cluster's";
  }
  return {};
}

}  // namespace quorate::service
