#include "group/replica/write_throttle.h"

#include <algorithm>

namespace quorate::group {
namespace {

// A follower's lag is measured with a precision of near_bytes / kMarksPerNear.
constexpr std::uint64_t kMarksPerNear = 256;
// Writes wait while a follower's lag exceeds its limit (Known::goal). As the follower catches up, that limit is lowered
// to its current lag + near_bytes / kSparePart, but never below near_bytes. It also starts there. The spare bytes
// let writes pass while the follower pauses for its disk.
constexpr std::uint64_t kSparePart = 2;

}  // namespace

void WriteThrottle::on_appended(LogIndex index, std::size_t bytes) {
  while (!marks_.empty() && marks_.back().index >= index) {
    marks_.pop_back();  // this mark's entries are being replaced
    total_ = marks_.empty() ? base_ : marks_.back().total;
    lowest_ = std::min(lowest_, total_);
  }
  total_ += bytes;
  const std::uint64_t last = marks_.empty() ? base_ : marks_.back().total;
  if (total_ - last >= std::max<std::uint64_t>(limits_.near_bytes / kMarksPerNear, 1)) {
    marks_.push_back({index, total_});
  }
}

void WriteThrottle::on_discarded(LogIndex index) {
  while (!marks_.empty() && marks_.front().index <= index) {
    base_ = marks_.front().total;
    marks_.pop_front();
  }
}

std::uint64_t WriteThrottle::total_at(LogIndex index) const {
  const auto after = std::ranges::upper_bound(marks_, index, {}, &Mark::index);
  return after == marks_.begin() ? base_ : std::prev(after)->total;
}

bool WriteThrottle::must_wait(Instant now, std::span<const Follower> followers) {
  lowest_ = total_;
  bool any = false;
  for (const Follower& follower : followers) {
    const std::uint64_t taken = total_at(follower.last);
    lowest_ = std::min(lowest_, taken);
    any = must_wait_for(now, follower, taken) || any;
  }
  if (!any) {
    return false;
  }
  if (!waits_since_) {
    waits_since_ = now;
  }
  return now - *waits_since_ < limits_.longest_wait;
}

bool WriteThrottle::must_wait_for(Instant now, const Follower& follower, std::uint64_t taken) {
  const std::uint64_t lag = total_ - taken;
  if (follower.gets_snapshot) {
    followers_.erase(follower.node);
    return lag > limits_.snapshot_bytes;
  }
  const std::uint64_t highest_goal = lag + limits_.near_bytes / kSparePart;
  Known& known =
      followers_.try_emplace(follower.node, Known{.taken = taken, .goal = highest_goal, .moved = {}}).first->second;
  const auto moves = [&] { return known.moved && now - *known.moved <= limits_.stall_timeout; };
  if (taken > known.taken) {
    known.goal = moves() ? known.goal - std::min(known.goal, (taken - known.taken) / 2) : highest_goal;
    known.moved = now;
  }
  known.taken = taken;
  known.goal = std::max(limits_.near_bytes, std::min(known.goal, highest_goal));
  return lag > known.goal && moves();
}

}  // namespace quorate::group
