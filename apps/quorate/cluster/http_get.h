#pragma once
// A blocking HTTP/1.1 GET, which commands use to fetch a node's /metrics and /health.

#include <optional>
#include <string>

#include "net/client/tcp_connect.h"

namespace quorate {

struct HttpResult {
  int status = 0;
  std::string body;
};

/// Sends an HTTP GET. Returns nullopt if the node does not respond within `timeout_ms`. `headers`: extra header lines,
/// each ending in CRLF.
[[nodiscard]] std::optional<HttpResult> http_get(const client::Endpoint& endpoint, const std::string& path,
                                                 int timeout_ms, const std::string& headers = "");

}  // namespace quorate
