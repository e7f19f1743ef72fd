#include "follow/poster.h"

#include <algorithm>

#include "base/text.h"

namespace quorate::follow {

constexpr int kPostTimeoutMs = 3000;  // for the connection, the TLS handshake and the response

std::vector<client::Endpoint> peer_endpoints(std::string_view urls, const client::Security& security) {
  std::vector<client::Endpoint> endpoints;
  for (const std::string_view url : split(urls, ',')) {
    if (const Result<client::Endpoint> endpoint = client::Endpoint::parse(url, security)) {
      endpoints.push_back(*endpoint);
    }
  }
  return endpoints;
}

std::vector<std::string> peer_headers(std::uint64_t cluster, std::uint64_t learner, const std::string& etcd_version) {
  return {"X-Etcd-Cluster-ID: " + hex(cluster), "X-Server-From: " + hex(learner), "X-Server-Version: " + etcd_version,
          "X-Min-Cluster-Version: 3.0.0"};
}

bool Poster::post(const std::string& urls, std::vector<std::string> headers, const std::string& message) {
  headers.emplace_back("Content-Type: application/protobuf");
  std::vector<client::Endpoint> endpoints = peer_endpoints(urls, security_);
  std::ranges::rotate(endpoints, std::ranges::find(endpoints, working_endpoint_, &client::Endpoint::text));
  for (const client::Endpoint& endpoint : endpoints) {
    const Result<client::HttpResult> response = http_.send({.method = "POST",
                                                            .url = "/raft",
                                                            .headers = headers,
                                                            .body = message,
                                                            .timeout_ms = kPostTimeoutMs,
                                                            .member = endpoint});
    if (http_.has_connected()) {
      const bool has_arrived = response && response->status == 204;
      working_endpoint_ = has_arrived ? endpoint.text() : "";
      return has_arrived;
    }
  }
  return false;
}

}  // namespace quorate::follow
