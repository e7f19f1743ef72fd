#pragma once
// The maximum number of open connections on a frontend's client URLs, and on --listen-metrics-urls.

#include <cstddef>

namespace quorate::server {

inline constexpr std::size_t kMaxClientConnections = 10'000;
inline constexpr std::size_t kMaxMonitoringConnections = 256;

}  // namespace quorate::server
