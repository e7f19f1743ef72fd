#pragma once
// Decides how often a watch stream gets progress notifications, and which of its watchers get one. Pure functions.

#include <algorithm>
#include <chrono>
#include <cstdint>

#include "base/time.h"

namespace quorate::etcd {

inline constexpr Duration kMinProgressNotifyInterval = std::chrono::milliseconds(100);

/// The interval of one stream. `jitter` is a random number. It adds up to a tenth of the interval, so that streams do
/// not all send at once.
[[nodiscard]] inline Duration progress_notify_interval(Duration configured, std::uint64_t jitter) {
  const Duration base = std::max(configured, kMinProgressNotifyInterval);
  return base + Duration(static_cast<std::int64_t>(jitter % 1000) * (base.count() / 10'000));
}

/// A synced watcher is notified if it had no events during the last interval, unless it starts at a future revision.
[[nodiscard]] inline bool is_progress_notify_due(bool had_events, std::int64_t next_revision,
                                                 std::int64_t store_revision) {
  return !had_events && next_revision <= store_revision + 1;
}

}  // namespace quorate::etcd
