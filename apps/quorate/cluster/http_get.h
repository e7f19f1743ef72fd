#pragma once
// One blocking HTTP/1.1 GET, with which `quorate dev` and `quorate bench` ask nodes for their state.

#include <optional>
#include <string>

#include "net/client/tcp_connect.h"

namespace quorate {

struct HttpResult {
  int status = 0;
  std::string body;
};

/// Returns none if the node does not answer within `timeout_ms`. `headers`: extra header lines, each with its line end.
[[nodiscard]] std::optional<HttpResult> http_get(const client::Endpoint& endpoint, const std::string& path,
                                                 int timeout_ms, const std::string& headers = "");

}  // namespace quorate
