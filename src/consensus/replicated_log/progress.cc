#include "consensus/replicated_log/progress.h"

#include <algorithm>

#include "base/assert.h"

namespace quorate::consensus {

bool Progress::may_send(const Window& window) const {
  if (paused_ || mode_ == Mode::snapshot) {
    return false;
  }
  if (mode_ == Mode::probe || in_flight_.empty()) {
    return true;
  }
  return in_flight_.size() < window.messages && entries_in_flight() < window.entries;
}

std::uint64_t Progress::room(const Window& window) const {
  const std::uint64_t used = mode_ == Mode::replicate ? entries_in_flight() : 0;
  return used < window.entries ? window.entries - used : 1;
}

void Progress::on_sent(LogIndex last) {
  QUORATE_ASSERT(mode_ != Mode::snapshot, "nothing is appended while a snapshot is being sent", node_, last);
  if (mode_ == Mode::probe) {
    paused_ = true;
    probe_has_entries_ |= last >= next_;
    return;
  }
  if (last >= next_) {
    in_flight_.push_back({next_, last});
    next_ = last.next();
  }
}

bool Progress::on_accepted(LogIndex match) {
  const bool is_new = match > match_;
  if (is_new) {
    match_ = match;
    stall_.on_progress();
  }
  if (mode_ == Mode::probe && match.next() < next_) {
    return is_new;  // the response to an earlier append; the probe is still in flight
  }
  paused_ = false;
  if (mode_ == Mode::probe) {
    mode_ = Mode::replicate;
    next_ = match_.next();
    in_flight_.clear();
  } else {
    next_ = std::max(next_, match_.next());
    while (!in_flight_.empty() && in_flight_.front().last <= match_) {
      in_flight_.pop_front();
    }
  }
  QUORATE_ASSERT(match_ < next_, "a leader sends only entries after match", match_, next_);
  return is_new;
}

bool Progress::on_buffered(LogIndex last) {
  // A heartbeat overtakes the probe. So its response shows that the probe has arrived only if it names a probed entry.
  const bool is_probe_unanswered = mode_ == Mode::probe && last < (probe_has_entries_ ? next_ : next_.previous());
  if (mode_ == Mode::snapshot || is_probe_unanswered || last <= std::max(match_, buffered_)) {
    return false;
  }
  // The entries stay in flight until they are durable, so that a lost acknowledgement is noticed.
  const LogIndex first = std::min(first_unconfirmed(), last);
  while (in_flight_.size() > 1 && in_flight_[1].last <= last) {
    in_flight_.pop_front();
  }
  if (in_flight_.empty()) {
    in_flight_.push_back({first, last});
  }
  in_flight_.front().first = first;
  in_flight_.back().last = std::max(in_flight_.back().last, last);
  mode_ = Mode::replicate;
  next_ = std::max(next_, last.next());
  buffered_ = last;
  stall_.on_progress();
  paused_ = false;
  return true;
}

bool Progress::is_current(LogIndex rejected) const {
  if (rejected <= match_ || mode_ == Mode::snapshot) {
    return false;
  }
  return mode_ == Mode::probe ? rejected.next() == next_ : rejected < next_;
}

void Progress::probe_from(LogIndex next) {
  QUORATE_ASSERT(next > match_, "a probe begins after match", next, match_);
  mode_ = Mode::probe;
  next_ = next;
  buffered_ = LogIndex();
  in_flight_.clear();
  paused_ = false;
  probe_has_entries_ = false;
}

void Progress::await_snapshot() {
  mode_ = Mode::snapshot;
  buffered_ = LogIndex();
  in_flight_.clear();
  paused_ = false;
  stall_ = {};
}

void Progress::on_send_dropped(LogIndex first) {
  probe_has_entries_ &= first != next_;
  if (mode_ != Mode::replicate || first <= match_ || first >= next_) {
    return;  // nothing to undo: no appends are pipelined, or `first` is not in flight
  }
  next_ = first;
  buffered_ = std::min(buffered_, first.previous());
  while (!in_flight_.empty() && in_flight_.back().first >= first) {
    in_flight_.pop_back();
    paused_ = true;
  }
  if (!in_flight_.empty() && in_flight_.back().last >= first) {
    paused_ = false;  // the first part of this append was sent, so the link works
    in_flight_.back().last = first.previous();
    if (in_flight_.back().last <= match_) {
      in_flight_.pop_back();
    }
  }
}

void Progress::on_reconnected(LogIndex leader_last) {
  if (mode_ != Mode::snapshot && match_ < leader_last) {
    stall_.on_interrupted();
  }
  if (mode_ == Mode::replicate && in_flight_.empty()) {
    probe_from(match_.next());
  }
}

void Progress::on_restarted() {
  const LogIndex next = first_unconfirmed();
  match_ = LogIndex();
  stall_ = {};
  commit_sent = LogIndex();
  probe_from(next);
}

void Progress::hash_into(Hasher& hasher) const {
  hasher.add(node_);
  hasher.add(static_cast<std::uint64_t>(mode_));
  hasher.add(match_);
  hasher.add(next_);
  hasher.add(buffered_);
  for (const Range& range : in_flight_) {
    hasher.add(range.last);
  }
  hasher.add(static_cast<std::uint64_t>(paused_) |
             static_cast<std::uint64_t>(mode_ == Mode::probe && probe_has_entries_) << 1 |
             static_cast<std::uint64_t>(counts) << 3 | static_cast<std::uint64_t>(has_loss) << 4 |
             static_cast<std::uint64_t>(is_spare) << 5 | static_cast<std::uint64_t>(has_deferred) << 6 |
             static_cast<std::uint64_t>(has_readers) << 7 | quiesced_at.value() << 8);
  hasher.add(stall_.hash());
  hasher.add(acknowledged_round);
  hasher.add(commit_sent);
  hasher.add(has_waiting_client() ? awaited : LogIndex());
}

}  // namespace quorate::consensus
