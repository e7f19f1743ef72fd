#include "server/health/conditions.h"

#include <algorithm>

namespace quorate::server {
namespace {

/// The number of bytes that must be free.
std::uint64_t disk_limit(std::uint64_t disk_bytes) { return std::min(Conditions::kDiskFreeBytes, disk_bytes / 10); }

}  // namespace

bool is_nearly_full(std::uint64_t free_bytes, std::uint64_t disk_bytes) { return free_bytes < disk_limit(disk_bytes); }

std::vector<ConditionEvent> Conditions::observe(Instant now, const NodeFacts& facts) {
  now_ = now;
  for (auto& [key, state] : states_) {
    state.is_known = false;
  }
  judge({Condition::no_leader, NodeId()}, !facts.has_leader, now, 2 * election_timeout_);
  for (const PeerFacts& peer : facts.peers) {
    judge_peer(peer, facts.commit);
  }
  for (const Condition alarm : {Condition::alarm_no_space, Condition::alarm_corrupt}) {
    for (auto& [key, state] : states_) {
      if (key.first == alarm && std::ranges::find(facts.alarms, key) == facts.alarms.end()) {
        judge(key, false, now, {});
      }
    }
  }
  for (const Key& alarm : facts.alarms) {
    judge(alarm, true, now, {});
  }
  judge_disk(facts);
  for (auto& [key, state] : states_) {
    if (!state.is_known) {
      state.since.reset();
      state.is_reported = false;
    }
  }
  std::erase_if(states_, [now](const auto& entry) {
    const State& state = entry.second;
    return !state.since && (!state.reported || now - *state.reported >= kRepeatInterval);
  });
  return std::exchange(events_, {});
}

std::vector<ConditionEvent> Conditions::present() const {
  std::vector<ConditionEvent> result;
  for (const auto& [key, state] : states_) {
    if (state.is_reported) {
      result.push_back({.condition = key.first, .member = key.second, .since = *state.since});
    }
  }
  return result;
}

void Conditions::judge(Key key, bool holds, Instant since, Duration patience) {
  State& state = states_[key];
  state.is_known = true;
  if (!holds) {
    if (std::exchange(state.is_reported, false)) {
      events_.push_back({.condition = key.first, .member = key.second, .is_over = true, .since = *state.since});
    }
    state.since.reset();
    return;
  }
  state.since = state.since.value_or(since);
  const bool is_repeated = state.reported && now_ - *state.reported < kRepeatInterval;
  if (!state.is_reported && !is_repeated && now_ - *state.since >= patience) {
    state.is_reported = true;
    state.reported = now_;
    events_.push_back({.condition = key.first, .member = key.second, .since = *state.since});
  }
}

void Conditions::judge_peer(const PeerFacts& peer, LogIndex commit) {
  judge({Condition::member_silent, peer.node}, !peer.answers, now_, kSilence);
  if (!peer.answers || !peer.match) {
    targets_.erase(peer.node);
  } else {
    // Measures how long a member is behind, not by how many entries. So it finds both a slow member and one that has
    // stopped.
    const auto [target, is_new] = targets_.try_emplace(peer.node, commit, now_);
    if (*peer.match >= target->second.match) {
      target->second = {commit, now_};
    }
    judge({Condition::member_behind, peer.node}, now_ - target->second.since >= kBehind, target->second.since, {});
  }
  if (peer.answers && peer.clock_offset) {
    judge({Condition::clock_differs, peer.node}, std::chrono::abs(*peer.clock_offset) >= kClockOffset, now_, kSilence);
  }
}

void Conditions::judge_disk(const NodeFacts& facts) {
  if (facts.longest_sync >= election_timeout_ / 2) {
    slow_sync_ = now_;
  }
  const bool is_slow = slow_sync_ && now_ - *slow_sync_ < kRepeatInterval;
  judge({Condition::disk_slow, facts.self}, is_slow, now_, {});
  if (facts.disk_bytes > 0) {
    const Key key{Condition::disk_nearly_full, facts.self};
    const std::uint64_t limit = disk_limit(facts.disk_bytes);
    // The condition ends a quarter above the limit. Otherwise it would change with each new log segment.
    judge(key, facts.disk_free_bytes < (is_reported(key) ? limit + limit / 4 : limit), now_, {});
  }
}

bool Conditions::is_reported(Key key) const {
  const auto state = states_.find(key);
  return state != states_.end() && state->second.is_reported;
}

}  // namespace quorate::server
