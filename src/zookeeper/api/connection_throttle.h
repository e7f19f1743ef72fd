#pragma once
// ZooKeeper's connection throttle: limits the rate at which clients open or resume sessions.
//
// Each connect request takes tokens from a bucket. If `freeze_time` is set, a fraction of the requests is refused
// before the bucket is consulted. That fraction rises while the bucket is empty, and falls while it is full. This
// spreads refusals evenly under sustained overload; otherwise the first clients after each refill would get all tokens.
// Owned by the frontend, on the loop.

#include <chrono>
#include <cstdint>

#include "net/rpc/token_bucket.h"

namespace quorate::zookeeper {

/// Names and defaults are those of ZooKeeper's `connection_throttle_*`.
struct ConnectionThrottleConfig {
  std::int64_t tokens = 0;  ///< size of the bucket; 0: no limit
  std::int64_t fill_count = 1;
  std::chrono::milliseconds fill_time{1};     ///< `fill_count` tokens are added per interval
  std::chrono::milliseconds freeze_time{-1};  ///< minimum interval between changes of refused_share(); -1: disabled
  double drop_increase = 0.02;
  double drop_decrease = 0.002;
  double decrease_ratio = 0;               ///< the drop rate falls while at most this share of the tokens is used
  std::int64_t global_session_weight = 1;  ///< tokens for a new session
  std::int64_t renew_session_weight = 1;   ///< tokens to resume a session
};

class ConnectionThrottle {
 public:
  explicit ConnectionThrottle(const ConnectionThrottleConfig& config);

  /// Decides whether to accept a connect request. False if the client must retry later.
  [[nodiscard]] bool admit(bool is_new_session, Instant now);
  /// The fraction of clients that are refused even if tokens are available.
  [[nodiscard]] double refused_share() const { return refused_share_; }

 private:
  [[nodiscard]] bool is_in_refused_share(Instant now);

  const ConnectionThrottleConfig config_;
  rpc::TokenBucket bucket_;
  double refused_share_ = 0;
  double owed_refusals_ = 0;  ///< accumulates refused_share_; a client is refused each time it reaches 1
  Instant share_changed_;
};

}  // namespace quorate::zookeeper
