#pragma once
// Logs requests that took too long, with the time of each stage. Messages and thresholds are etcd's.
//
// Invariant: at most kPerSecond lines per second, because a slow disk makes every request slow. The next line reports
// how many were suppressed.
// Owned by the node's etcd service, on the loop.

#include <cstdint>

#include "env/clock.h"
#include "etcd/api/call_latencies.h"
#include "group/replica/put_latency_stages.h"
#include "server/logging/event_log.h"
#include "server/logging/log_rate_limiter.h"

namespace quorate::etcd {

struct SlowThresholds {
  Duration apply = std::chrono::milliseconds(100);  ///< limit for serving a whole read, or for applying a write
  Duration unary = std::chrono::milliseconds(300);  ///< limit for the time from a call's arrival to its response
};

class SlowRequests {
 public:
  static constexpr std::uint32_t kPerSecond = 5;

  SlowRequests(SlowThresholds limits, const env::Clock& clock, const group::PutLatencyStages& stages,
               server::EventLog& log)
      : limits_(limits), clock_(clock), stages_(stages), log_(log) {}

  /// A call that takes less time than this is never logged.
  [[nodiscard]] static Duration min_threshold(const SlowThresholds& limits) {
    return std::min(limits.apply, limits.unary);
  }
  void on_slow(const SlowCall& call);

 private:
  const SlowThresholds limits_;
  const env::Clock& clock_;
  const group::PutLatencyStages& stages_;
  server::EventLog& log_;
  server::LogRateLimiter lines_{kPerSecond};
};

}  // namespace quorate::etcd
