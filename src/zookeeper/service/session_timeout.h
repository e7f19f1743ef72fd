#pragma once
// Negotiates a session's timeout, and determines when the leader expires the session. Pure.

#include <algorithm>
#include <chrono>
#include <cstdint>

#include "zookeeper/service/znode_config.h"

namespace quorate::zookeeper {

/// The defaults of minSessionTimeout and maxSessionTimeout, as multiples of tickTime.
inline constexpr int kMinSessionTimeoutTicks = 2;
inline constexpr int kMaxSessionTimeoutTicks = 20;

/// The requested timeout, clamped to this server's bounds.
[[nodiscard]] inline std::chrono::milliseconds negotiate_session_timeout(const ZnodeConfig& config,
                                                                         std::int32_t requested_ms) {
  return std::clamp(std::chrono::milliseconds(requested_ms), config.min_session_timeout, config.max_session_timeout);
}

/// How long after the last renewal the leader expires a session. This exceeds the timeout by one ping interval (a third
/// of the timeout) plus the 100 ms by which a node may delay a renewal. So even if the node fails before it has renewed
/// the session, the client still has its whole timeout to reach another node.
[[nodiscard]] inline std::chrono::milliseconds session_time_to_live(std::int32_t timeout_ms) {
  return std::chrono::milliseconds(timeout_ms) * 4 / 3 + std::chrono::milliseconds(100);
}

}  // namespace quorate::zookeeper
