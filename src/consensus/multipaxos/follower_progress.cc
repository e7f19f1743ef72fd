#include "consensus/multipaxos/follower_progress.h"

#include <algorithm>

namespace quorate::multipaxos {
namespace {

/// A Follower uses TermRuns as a plain set of slots, so every run has this dummy term.
constexpr Term kAccepted{1};

std::uint64_t slots_of(LogIndex first, LogIndex last) { return last.value() - first.value() + 1; }

}  // namespace

LogIndex Follower::durable_match() const { return std::max(durable_decided, std::min(match(), last_accepted_)); }

LogIndex Follower::next_to_send(LogIndex lowest) {
  next_ = std::max(next_, lowest);
  if (next_ <= decided_) {
    next_ = decided_.next();
  }
  next_ = accepted_.end_from(next_).next();
  return next_;
}

bool Follower::may_send(LogIndex slot, const Window& window) const {
  if (paused_ || (has_reported_ && slot.value() > decided_.value() + kMaxAhead)) {
    return false;
  }
  return in_flight_.empty() || (in_flight_.size() < window.messages && entries_in_flight_ < window.entries);
}

std::uint64_t Follower::room(const Window& window) const {
  return entries_in_flight_ < window.entries ? window.entries - entries_in_flight_ : 1;
}

void Follower::on_sent(LogIndex first, LogIndex last) {
  in_flight_.push_back({first, last});
  entries_in_flight_ += slots_of(first, last);
  next_ = last.next();
}

bool Follower::on_accepted(LogIndex first, LogIndex last) {
  paused_ = false;
  has_response_ = true;
  last_accepted_ = std::max(last_accepted_, last);
  in_flight_.erase_if([&](const Range& range) {
    const bool is_acknowledged = range.first >= first && range.last <= last;
    entries_in_flight_ -= is_acknowledged ? slots_of(range.first, range.last) : 0;
    return is_acknowledged;
  });
  if (end_from(first) >= last) {
    return false;
  }
  accepted_.set(first, last, kAccepted);
  accepted_.erase_up_to(decided_);
  return true;
}

void Follower::on_decided(LogIndex decided) {
  has_reported_ = true;
  if (decided > decided_) {
    decided_ = decided;
    accepted_.erase_up_to(decided_);
  }
}

void Follower::on_send_dropped(LogIndex first, LogIndex last) {
  bool was_shortened = false;
  in_flight_.erase_if([&](Range& range) {
    if (range.last < first || range.first > last) {
      return false;
    }
    if (range.first < first) {
      was_shortened = true;
      entries_in_flight_ -= slots_of(first, range.last);
      range.last = first.previous();
      return false;
    }
    paused_ = true;
    entries_in_flight_ -= slots_of(range.first, range.last);
    return true;
  });
  if (was_shortened) {
    paused_ = false;  // the first part of a message was sent, so the link works
  }
  next_ = std::min(next_, first);
}

void Follower::on_restarted(LogIndex chosen) {
  decided_ = durable_decided;
  accepted_.clear();
  last_accepted_ = LogIndex();
  in_flight_.clear();
  entries_in_flight_ = 0;
  decided_sent = LogIndex();
  next_ = chosen.next();
  paused_ = false;
  stalled_ = false;
  has_reported_ = false;
}

void Follower::on_heartbeat_tick() {
  stalled_ = has_in_flight() && was_in_flight_ && !has_response_;
  was_in_flight_ = has_in_flight();
  has_response_ = false;
}

bool Follower::take_stalled() {
  if (!stalled_ || !has_in_flight()) {
    stalled_ = false;
    return false;
  }
  stalled_ = false;
  was_in_flight_ = false;
  for (const Range& range : in_flight_) {
    next_ = std::min(next_, range.first);
  }
  in_flight_.clear();
  entries_in_flight_ = 0;
  return true;
}

void Follower::hash_into(Hasher& hasher) const {
  hasher.add(node_);
  hasher.add(next_);
  hasher.add(decided_);
  accepted_.hash_into(hasher);
  for (const Range& range : in_flight_) {
    hasher.add(range.first);
    hasher.add(range.last);
  }
  hasher.add((has_reported_ ? 1U : 0U) | (paused_ ? 2U : 0U) | (has_response_ ? 4U : 0U) | (was_in_flight_ ? 8U : 0U) |
             (stalled_ ? 16U : 0U) | (is_spare ? 32U : 0U) | (has_deferred ? 64U : 0U) | (has_readers ? 128U : 0U) |
             (is_in_repair ? 256U : 0U));
  hasher.add(acknowledged_round);
  hasher.add(durable_decided);
  hasher.add(decided_sent);
  hasher.add(has_waiting_client() ? awaited : LogIndex());
}

}  // namespace quorate::multipaxos
