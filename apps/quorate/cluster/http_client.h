#pragma once
// The commands' HTTP client, on libcurl. Blocking. Each thread has its own connections.

#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/result.h"
#include "net/client/tcp_connect.h"

namespace quorate {

struct HttpCall {
  std::string method = "GET";
  std::string url{};
  std::vector<std::string> headers{};  ///< "Name: value"
  std::optional<std::string_view> body{};
  int timeout_ms = 5000;  ///< for connecting, and for any time without progress
  std::size_t max_response_bytes = 4U << 20;
  client::Security tls{};
  std::string socket_path{};  ///< connects to this unix socket instead of the URL's host
  /// The call is to a member: it ignores the proxy variables, has its own connection, and ends within `timeout_ms`.
  bool is_probe = false;
  std::string aws_scope{};        ///< "REGION:SERVICE", to sign the request
  std::string aws_credentials{};  ///< "KEY-ID:SECRET"
};

struct HttpResult {
  int status = 0;
  std::string body;
};

/// Fails only if there is no complete response.
[[nodiscard]] Result<HttpResult> http_call(const HttpCall& call);
/// Fetches a page of a member. Returns nullopt if it does not respond within `timeout_ms`.
[[nodiscard]] std::optional<HttpResult> http_get(const client::Endpoint& endpoint, const std::string& path,
                                                 int timeout_ms, std::vector<std::string> headers = {});
[[nodiscard]] std::string percent_encoded(std::string_view text);

}  // namespace quorate
