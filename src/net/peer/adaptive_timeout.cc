#include "net/peer/adaptive_timeout.h"

#include <algorithm>

namespace quorate::peer {

void RecentMaximum::add(Instant now, Duration value) {
  if (const Duration::rep windows = (now - began_) / window_; windows > 0) {
    previous_ = windows == 1 ? current_ : Duration();
    current_ = Duration();
    began_ += windows * window_;
  }
  current_ = std::max(current_, value);
}

Duration RecentMaximum::at(Instant now) const {
  const Duration age = now - began_;
  return std::max(age < 2 * window_ ? current_ : Duration(), age < window_ ? previous_ : Duration());
}

Duration AdaptiveTimeout::at(Instant now) const {
  constexpr int kMargin = 3;
  if (now < measured_at_) {
    return silence_limit_;
  }
  const Duration min = std::max(silence_limit_ / 4, 5 * heartbeat_interval_ / 2);
  const Duration delay = std::max(delays_.at(now), mistakes_.at(now));
  return std::min(std::max(min, heartbeat_interval_ + kMargin * delay), silence_limit_);
}

}  // namespace quorate::peer
