#include "cluster/http_get.h"

#include <array>
#include <cstdlib>

namespace quorate {
namespace {

constexpr std::size_t kMaxResponseBytes = 4U << 20;

}  // namespace

std::optional<HttpResult> http_get(const client::Endpoint& endpoint, const std::string& path, int timeout_ms,
                                   const std::string& headers) {
  const Result<client::Socket> socket = client::connect_to(endpoint, timeout_ms, "http/1.1");
  if (!socket || !socket->send_all("GET " + path + " HTTP/1.1\r\nHost: " + endpoint.host + "\r\nConnection: close\r\n" +
                                   headers + "\r\n")) {
    return std::nullopt;
  }
  std::string response;
  std::array<char, 16384> block{};
  for (;;) {
    const std::size_t count = socket->receive(block);
    if (count == 0 || response.size() > kMaxResponseBytes) {
      break;
    }
    response.append(block.data(), count);
  }
  const std::size_t space = response.find(' ');
  const std::size_t body = response.find("\r\n\r\n");
  if (space == std::string::npos || body == std::string::npos) {
    return std::nullopt;
  }
  return HttpResult{std::atoi(response.c_str() + space + 1), response.substr(body + 4)};
}

}  // namespace quorate
