#include "zookeeper/api/connection_throttle.h"

#include <algorithm>

namespace quorate::zookeeper {

ConnectionThrottle::ConnectionThrottle(const ConnectionThrottleConfig& config)
    : config_(config),
      bucket_(static_cast<double>(config.tokens),
              static_cast<double>(config.fill_count) / std::chrono::duration<double>(config.fill_time).count()) {}

bool ConnectionThrottle::admit(bool is_new_session, Instant now) {
  if (config_.tokens == 0) {
    return true;
  }
  if (config_.freeze_time.count() >= 0 && is_in_refused_share(now)) {
    return false;
  }
  return bucket_.take(
      now, static_cast<double>(is_new_session ? config_.global_session_weight : config_.renew_session_weight));
}

bool ConnectionThrottle::is_in_refused_share(Instant now) {
  if (now - share_changed_ > config_.freeze_time) {
    share_changed_ = now;
    const double left = bucket_.left(now);
    const auto all = static_cast<double>(config_.tokens);
    if (left < 1) {
      refused_share_ = std::min(refused_share_ + config_.drop_increase, 1.0);
    } else if (all - left <= all * config_.decrease_ratio) {
      refused_share_ = std::max(refused_share_ - config_.drop_decrease, 0.0);
    }
  }
  owed_refusals_ += refused_share_;
  if (owed_refusals_ < 1) {
    return false;
  }
  owed_refusals_ -= 1;
  return true;
}

}  // namespace quorate::zookeeper
