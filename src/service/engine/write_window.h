#pragma once
// Each member has a window for its large writes: a third of what a leader takes at once. Without it, a busy leader
// would refuse most forwarded writes, and they would fill the link to it again and again. Small writes never wait for
// it. Pure functions.

#include <cstddef>

#include "service/request_table.h"
#include "service/service_config.h"
#include "service/service_state.h"

namespace quorate::service {

[[nodiscard]] inline bool is_large_write(const Request& request) {
  return request.kind == RequestKind::write && !request.is_internal && request.bytes.size() > 32U << 10;
}

[[nodiscard]] inline std::size_t write_window_bytes(const ServiceConfig& config) {
  return config.max_pending_bytes / 12;
}

/// False if all requests fit into the window, or if the service paces its own writes, whose order may matter.
[[nodiscard]] inline bool needs_window(const RequestTable& requests, const ServiceConfig& config,
                                       const ServiceState& state) {
  return requests.bytes() > write_window_bytes(config) && !state.slows_clients();
}

/// The part of the window that a request takes. `request` may be null.
[[nodiscard]] inline std::size_t bytes_in_window(const Request* request) {
  const bool is_sent = request != nullptr && (request->stage == Stage::proposed || request->stage == Stage::forwarded);
  return is_sent && is_large_write(*request) ? request->bytes.size() : 0;
}

[[nodiscard]] inline std::size_t used_window_bytes(RequestTable& requests) {
  std::size_t bytes = 0;
  for (const Ticket number : requests.all()) {
    bytes += bytes_in_window(requests.find(number));
  }
  return bytes;
}

}  // namespace quorate::service
