#pragma once
// How long a graceful stop waits. The three timeouts run concurrently, from the start of the stop.

#include <chrono>

#include "base/time.h"

namespace quorate::server {

inline constexpr Duration kTransferTimeout = std::chrono::seconds(2);   // limit for the leadership transfer
inline constexpr Duration kDrainTimeout = std::chrono::seconds(5);      // limit for in-flight requests
inline constexpr Duration kCloseTimeout = std::chrono::seconds(1);      // limit for idle clients to disconnect
inline constexpr Duration kFlushTime = std::chrono::milliseconds(100);  // time to write the last responses

}  // namespace quorate::server
