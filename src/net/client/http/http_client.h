#pragma once
// The commands' HTTP client, on libcurl. Blocking.

#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/result.h"
#include "net/client/tcp_connect.h"

namespace quorate::client {

struct HttpCall {
  std::string method = "GET";
  std::string url{};
  std::vector<std::string> headers{};  ///< "Name: value"
  std::optional<std::string_view> body{};
  int timeout_ms = 5000;  ///< for connecting, and for any time without progress
  std::size_t max_response_bytes = 4U << 20;
  std::string ca_file{};  ///< without `member`; empty: the system's CAs
  /// A call to a member has only a path as its `url`, and ends within `timeout_ms`. It ignores the proxy variables, and
  /// verifies the certificate as a gRPC call does.
  std::optional<Endpoint> member{};
  std::string aws_scope{};        ///< "REGION:SERVICE", to sign the request
  std::string aws_credentials{};  ///< "KEY-ID:SECRET"
  bool bypasses_proxy = false;
};

struct HttpResult {
  int status = 0;
  std::string body;
};

/// Keeps its connections between calls. For one thread at a time.
class HttpClient {
 public:
  HttpClient();
  ~HttpClient();

  /// Fails only if there is no complete response. ErrorCode::invalid, without `member`: a retry cannot help.
  [[nodiscard]] Result<HttpResult> send(const HttpCall& call);
  /// Reads an endless response with status 200, until it is silent for `timeout_ms` or `consume` returns false.
  /// `consume` gets all the bytes that have arrived, and erases those that it has used.
  void stream(const HttpCall& call, const std::function<bool(std::string& bytes)>& consume);

  /// False if the last call has certainly not reached the server.
  [[nodiscard]] bool has_connected() const;
  /// A header of the last response, or empty.
  [[nodiscard]] std::string header(const char* name) const;

 private:
  struct Transfer;
  std::unique_ptr<Transfer> transfer_;
};

/// HttpClient::send(), with one client for each thread.
[[nodiscard]] Result<HttpResult> http_call(const HttpCall& call);
/// Fetches a page of a member. Returns nullopt if it does not respond within `timeout_ms`.
[[nodiscard]] std::optional<HttpResult> http_get(const Endpoint& endpoint, const std::string& path, int timeout_ms,
                                                 std::vector<std::string> headers = {});
[[nodiscard]] std::string percent_encoded(std::string_view text);
/// The host to which a call would connect; empty if the URL is malformed.
[[nodiscard]] std::string host_in_url(const std::string& url);

}  // namespace quorate::client
