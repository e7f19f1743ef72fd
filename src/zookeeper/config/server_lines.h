#pragma once
// Parses ZooKeeper's lines `server.N=ADDRESS[|ADDRESS...][;[HOST:]CLIENTPORT[;[HOST:]SECUREPORT]]`, with ADDRESS =
// HOST:QUORUMPORT:ELECTIONPORT[:participant|:observer]. Pure functions.

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/result.h"
#include "server/config/url.h"

namespace quorate::zookeeper {

struct ZookeeperServer {
  std::uint64_t id = 0;
  std::vector<server::Url> peer_urls;  ///< one per address, each with its quorum port
  std::uint16_t election_port = 0;
  bool votes = true;  ///< false: an observer
  std::uint64_t weight_group = 0;
  std::uint32_t weight = 0;                   ///< 0 with majority quorums
  std::optional<server::Url> clients;         ///< the client address, if the line has one
  std::optional<server::Url> secure_clients;  ///< the TLS client address
};

/// Parses one server line. `key` has the form "server.N".
[[nodiscard]] Result<ZookeeperServer> parse_zookeeper_server(std::string_view key, std::string_view value);

}  // namespace quorate::zookeeper
