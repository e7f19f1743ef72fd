#pragma once
// The content of /zookeeper/config: the servers as ZooKeeper writes them, one line each.
//
//   server.<id>=<host>:<peer port>:<election port>:<participant|observer>;<client host>:<client port>
//   group.<group>=<id>:<id>, and weight.<id>=<weight>, only if the voters have weights (consensus/quorum/weights.h)
//   version=<hexadecimal>
//
// Clients such as Curator find the servers there. They can parse a line only if it has two different ports. Quorate
// uses only the first. The second comes from zoo.cfg or `reconfig`, and defaults to the first plus one.
// Pure.

#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "base/bytes.h"

namespace quorate::zookeeper {

struct EnsembleServer {
  std::uint64_t id = 0;  ///< the N of server.N; a small number, as in ZooKeeper
  std::string address;   ///< the peer address, host:port
  bool is_voter = true;
  std::string clients{};      ///< the client address, host:port; empty if not known yet
  std::string second_port{};  ///< the election port; empty: the peer port plus one
  std::uint64_t group = 0;    ///< the group in which the server's weight counts
  std::uint32_t weight = 0;   ///< 0 for an observer, or with majority quorums
  friend bool operator==(const EnsembleServer&, const EnsembleServer&) = default;
};

struct Ensemble {
  std::vector<EnsembleServer> servers;  ///< sorted by id
  std::int64_t version = 0;

  /// Parses the content of /zookeeper/config, skipping malformed lines.
  [[nodiscard]] static Ensemble parse(ByteView text);
  [[nodiscard]] std::string text() const;
};

/// A member of the cluster.
struct EnsembleMember {
  std::string address;  ///< the peer address, host:port
  bool is_voter = true;
  std::optional<std::uint64_t> id{};  ///< ZooKeeper's server id, if an operator has chosen one
  std::uint64_t group = 0;            ///< for `group` and `weight`, see EnsembleServer
  std::uint32_t weight = 0;
};

/// The server's host with its election port, as "host:port".
[[nodiscard]] std::string election_address(const EnsembleServer& server);

/// "http://host:port,..." -> "host:port", the address in a server's line.
[[nodiscard]] std::string member_address(std::string_view urls);

/// Builds the server list for `members`. A server that is already in `known` keeps the fields of its "server.N" line
/// that `members` does not specify. A member without an explicit id keeps its id from `known`, or gets the lowest free
/// id if it is new or that id is taken.
[[nodiscard]] std::vector<EnsembleServer> keep_known(const Ensemble& known, std::span<const EnsembleMember> members);

}  // namespace quorate::zookeeper
