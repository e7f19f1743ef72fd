#pragma once
// Logs requests that took too long, with the time of each stage. Messages and thresholds are etcd's.
//
// Invariant: at most kPerSecond lines a second, because a slow disk makes every request slow. The next line tells how
// many were left out.
// Owned by the node's etcd service, on the loop.

#include <cstdint>

#include "env/clock.h"
#include "etcd/api/call_times.h"
#include "group/replica/put_stages.h"
#include "server/logging/event_log.h"
#include "server/logging/line_limit.h"

namespace quorate::server {

struct SlowLimits {
  Duration apply = std::chrono::milliseconds(100);  ///< a whole read, or the execution of a write
  Duration unary = std::chrono::milliseconds(300);  ///< time from the call to its answer
};

class SlowRequests {
 public:
  static constexpr std::uint32_t kPerSecond = 5;

  SlowRequests(SlowLimits limits, const env::Clock& clock, const group::PutStages& stages, EventLog& log)
      : limits_(limits), clock_(clock), stages_(stages), log_(log) {}

  /// A call that takes less time than this is never logged.
  [[nodiscard]] static Duration least(const SlowLimits& limits) { return std::min(limits.apply, limits.unary); }
  void on_slow(const etcd::SlowCall& call);

 private:
  const SlowLimits limits_;
  const env::Clock& clock_;
  const group::PutStages& stages_;
  EventLog& log_;
  LineLimit lines_{kPerSecond};
};

}  // namespace quorate::server
