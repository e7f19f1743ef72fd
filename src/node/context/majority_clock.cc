#include "node/context/majority_clock.h"

#include <algorithm>
#include <chrono>
#include <cstdlib>

namespace quorate::node {
namespace {

/// A comparison is repeated when either clock of this node has moved by this much.
constexpr std::int64_t kCacheMs = 100;
/// Limits the time that a peer reports, so that sums cannot overflow.
constexpr std::int64_t kMaxWallMs = INT64_MAX / 4;

std::int64_t to_ms(Duration time) { return time / std::chrono::milliseconds(1); }

}  // namespace

env::MajorityTime MajorityClock::majority_time() const {
  const WallTime own = wall();
  const Instant at = now();
  const bool is_outdated = !last_ || !last_->result.has_majority || to_ms(at - last_->at) >= kCacheMs ||
                           std::abs(own.unix_ms - last_->own.unix_ms) >= kCacheMs;
  if (is_outdated) {
    last_ = Comparison{at, own, compare(at, own)};
  }
  env::MajorityTime time = last_->result;
  time.earliest.unix_ms += own.unix_ms - last_->own.unix_ms;
  time.latest.unix_ms += own.unix_ms - last_->own.unix_ms;
  return time;
}

env::MajorityTime MajorityClock::compare(Instant at, WallTime own) const {
  const Sources sources = sources_();
  std::vector<std::int64_t> times_ms;
  for (const NodeId voter : sources.voters) {
    const auto link = std::ranges::find(sources.links, voter, &peer::LinkStatus::node);
    if (voter == self_) {
      times_ms.push_back(own.unix_ms);
    } else if (link != sources.links.end() && link->clock) {
      // Of all times that the peer's clock may show now, take the one that is closest to ours.
      const peer::ClockReading& reading = *link->clock;
      const std::int64_t min_ms =
          std::clamp(reading.wall.unix_ms, -kMaxWallMs, kMaxWallMs) + to_ms(at - reading.received_at);
      times_ms.push_back(
          std::clamp(own.unix_ms, min_ms - kToleranceMs, min_ms + to_ms(reading.max_delay) + kToleranceMs));
    }
  }
  const std::size_t majority = sources.voters.size() / 2 + 1;
  if (times_ms.size() < majority) {
    times_ms.push_back(own.unix_ms);
    return {.earliest = {std::ranges::min(times_ms)}, .latest = {std::ranges::max(times_ms)}, .has_majority = false};
  }
  std::ranges::sort(times_ms);
  return {.earliest = {times_ms[times_ms.size() - majority]}, .latest = {times_ms[majority - 1]}};
}

}  // namespace quorate::node
