#include "cluster/http_get.h"

#include <array>
#include <cstdlib>

namespace quorate {
namespace {

constexpr std::size_t kMaxAnswerBytes = 4U << 20;

}  // namespace

std::optional<HttpAnswer> http_get(const client::Endpoint& endpoint, const std::string& path, int timeout_ms,
                                   const std::string& headers) {
  const Result<client::Socket> socket = client::connect_to(endpoint, timeout_ms, "http/1.1");
  if (!socket || !socket->send_all("GET " + path + " HTTP/1.1\r\nHost: " + endpoint.host + "\r\nConnection: close\r\n" +
                                   headers + "\r\n")) {
    return std::nullopt;
  }
  std::string answer;
  std::array<char, 16384> block{};
  for (;;) {
    const std::size_t count = socket->receive(block);
    if (count == 0 || answer.size() > kMaxAnswerBytes) {
      break;
    }
    answer.append(block.data(), count);
  }
  const std::size_t space = answer.find(' ');
  const std::size_t body = answer.find("\r\n\r\n");
  if (space == std::string::npos || body == std::string::npos) {
    return std::nullopt;
  }
  return HttpAnswer{std::atoi(answer.c_str() + space + 1), answer.substr(body + 4)};
}

}  // namespace quorate
