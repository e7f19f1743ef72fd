#pragma once
// A token bucket rate limiter. Tokens are refilled at a constant rate, up to the burst size. An event without a token
// is over the limit.
//
// Invariants:
//   1. In t seconds at most burst + rate x t events pass, plus one for each token added by earn() or allow().
//   2. It needs no timer.
// A value type, owned by one connection.

#include <algorithm>

#include "base/time.h"

namespace quorate::rpc {

class TokenBucket {
 public:
  TokenBucket(double burst, double per_second) : burst_(burst), per_second_(per_second), tokens_(burst) {}

  /// True if an event that costs `tokens` is within the limit.
  [[nodiscard]] bool take(Instant now, double tokens = 1.0) {
    if (left(now) < tokens) {
      return false;
    }
    tokens_ -= tokens;
    return true;
  }
  [[nodiscard]] double left(Instant now) {
    refill(now);
    return tokens_;
  }

  /// Adds one token, unless the bucket is full.
  void earn() { add(1.0); }
  /// Adds `events` tokens, even beyond the burst size.
  void allow(double events) { tokens_ += events; }

 private:
  void add(double tokens) { tokens_ = std::max(tokens_, std::min(burst_, tokens_ + tokens)); }

  void refill(Instant now) {
    if (!started_) {
      started_ = true;
      refilled_ = now;
    }
    const double seconds = std::chrono::duration<double>(now - refilled_).count();
    add(std::max(0.0, seconds) * per_second_);
    refilled_ = now;
  }

  double burst_;
  double per_second_;
  double tokens_;
  bool started_ = false;
  Instant refilled_;
};

}  // namespace quorate::rpc
