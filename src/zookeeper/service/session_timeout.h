#pragma once
// Negotiates a session's timeout, and determines when the leader expires the session. Pure.
//
// The bounds are ZooKeeper's minSessionTimeout and maxSessionTimeout; zookeeper/config/settings.h has their defaults.

#include <algorithm>
#include <chrono>
#include <cstdint>

#include "zookeeper/service/znode_config.h"

namespace quorate::zookeeper {

/// The requested timeout, clamped to this server's bounds.
[[nodiscard]] inline std::chrono::milliseconds negotiate_session_timeout(const ZnodeConfig& config,
                                                                         std::int32_t requested_ms) {
  return std::clamp(std::chrono::milliseconds(requested_ms), config.min_session_timeout, config.max_session_timeout);
}

/// How long the leader waits for a client. Clients ping three times per timeout, and the node notifies the leader up to
/// 100 ms later. If the node fails before that, the client still has its whole timeout to reach another node.
[[nodiscard]] inline std::chrono::milliseconds session_time_to_live(std::int32_t timeout_ms) {
  return std::chrono::milliseconds(timeout_ms) * 4 / 3 + std::chrono::milliseconds(100);
}

}  // namespace quorate::zookeeper
