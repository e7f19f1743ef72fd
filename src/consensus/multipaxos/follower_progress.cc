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
  for (;;) {
    next_ = end_from(next_).next();
    const auto holds_next = [this](const Range& range) { return range.first <= next_ && next_ <= range.last; };
    const auto sent = std::ranges::find_if(in_flight_, holds_next);
    if (sent == in_flight_.end()) {
      return next_;
    }
    next_ = sent->last.next();
  }
}

LogIndex Follower::last_to_send(LogIndex first, LogIndex last) const {
  if (const TermRuns::Run* accepted = accepted_.run_from(first); accepted != nullptr) {
    last = std::min(last, accepted->first.previous());
  }
  for (const Range& range : in_flight_) {
    if (range.first > first) {
      last = std::min(last, range.first.previous());
    }
  }
  return last;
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
  // Only the oldest message counts. Otherwise its loss would go unnoticed for as long as later ones arrive.
  if (in_flight_.empty() || (first <= in_flight_.front().last && in_flight_.front().first <= last)) {
    stall_.on_progress();
  }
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

bool Follower::release_decided() {
  const std::size_t before = in_flight_.size();
  in_flight_.erase_if([this](const Range& range) {
    const bool is_decided = range.last <= decided_;
    entries_in_flight_ -= is_decided ? slots_of(range.first, range.last) : 0;
    return is_decided;
  });
  if (in_flight_.size() == before) {
    return false;
  }
  stall_.on_progress();
  return true;
}

void Follower::on_send_dropped(LogIndex first, LogIndex last) {
  bool was_shortened = false;
  in_flight_.erase_if([&](Range& range) {
    if (range.last < first || range.first > last) {
      return false;
    }
    next_ = std::min(next_, std::max(first, range.first));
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
}

void Follower::on_restarted(LogIndex chosen) {
  decided_ = durable_decided;
  accepted_.clear();
  last_accepted_ = LogIndex();
  in_flight_.clear();
  entries_in_flight_ = 0;
  decided_sent = LogIndex();
  first_ = chosen.next();
  next_ = first_;
  paused_ = false;
  probe_round_ = 0;
  stall_ = {};
  has_reported_ = false;
}

void Follower::begin_probe(std::uint64_t round) {
  probe_round_ = round;
  for (Range& range : in_flight_) {
    range.is_probed = true;
  }
}

bool Follower::end_probe() {
  probe_round_ = 0;
  const std::size_t lost = in_flight_.erase_if([this](const Range& range) {
    if (range.is_probed) {
      next_ = std::min(next_, range.first);
      entries_in_flight_ -= slots_of(range.first, range.last);
    }
    return range.is_probed;
  });
  return lost > 0;
}

void Follower::hash_into(Hasher& hasher) const {
  hasher.add(node_);
  hasher.add(first_);
  hasher.add(next_);
  hasher.add(decided_);
  accepted_.hash_into(hasher);
  for (const Range& range : in_flight_) {
    hasher.add(range.first);
    hasher.add(range.last.value() * 2 + (range.is_probed ? 1 : 0));
  }
  hasher.add((has_reported_ ? 1U : 0U) | (paused_ ? 2U : 0U) | (is_spare ? 32U : 0U) | (has_deferred ? 64U : 0U) |
             (has_readers ? 128U : 0U) | (is_in_repair ? 256U : 0U));
  hasher.add(probe_round_);
  hasher.add(stall_.hash());
  hasher.add(acknowledged_round);
  hasher.add(durable_decided);
  hasher.add(decided_sent);
  hasher.add(has_waiting_client() ? awaited : LogIndex());
}

}  // namespace quorate::multipaxos
