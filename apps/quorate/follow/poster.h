#pragma once
// Requests to the peer ports of etcd's members. Blocking. Each object is used by one thread.

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "net/client/http/http_client.h"

namespace quorate::follow {

/// The valid URLs of a comma-separated list.
[[nodiscard]] std::vector<client::Endpoint> peer_endpoints(std::string_view urls, const client::Security& security);
[[nodiscard]] std::vector<std::string> peer_headers(std::uint64_t cluster, std::uint64_t learner,
                                                    const std::string& etcd_version);

/// Posts Raft messages. It stays with a member's URL while that works.
class Poster {
 public:
  explicit Poster(const client::Security& security) : security_(security) {}
  /// Posts to the first of `urls` that connects. False if the message may not have arrived.
  bool post(const std::string& urls, std::vector<std::string> headers, const std::string& message);

 private:
  const client::Security& security_;
  client::HttpClient http_;
  std::string working_endpoint_;
};

}  // namespace quorate::follow
