#pragma once
// The statistics of the client port that four-letter words and metrics show.

#include <cstddef>
#include <cstdint>
#include <functional>
#include <string>
#include <vector>

#include "base/time.h"
#include "zookeeper/api/listing.h"
#include "zookeeper/api/server_info.h"
#include "zookeeper/api/traffic_counters.h"
#include "zookeeper/service/znode_service.h"

namespace quorate::zookeeper {

/// ZooKeeper's opcode for opening a session. It appears only in statistics; clients never send it.
inline constexpr std::int32_t kConnectOperation = -10;

/// The last response of a connection. The defaults are what ZooKeeper shows before the first response.
struct LastResponse {
  std::int32_t operation = 0;  ///< 0: none yet
  std::int32_t xid = -1;       ///< the xid of the last request; pings do not count
  std::int64_t zxid = -1;
  Instant at{};
  Duration latency{};
};

struct ConnectionReport {
  std::uint64_t number = 0;  ///< connections are numbered in order of arrival
  std::string remote;
  Traffic traffic{};
  std::size_t pending = 0;
  bool is_read = true;
  bool has_unsent = false;
  std::int64_t session = 0;  ///< 0: none yet
  std::int32_t timeout_ms = 0;
  WallTime established{};
  LastResponse last{};
  Duration remaining{};  ///< time until the connection is closed, if the client stays silent
};

struct ServerReport {
  const ZnodeService& service;
  const ServerInfo& info;
  std::string version;
  ZnodeStats tree;
  ServerTraffic traffic;
  double refused_share = 0;  ///< the fraction of new connections that ConnectionThrottle refuses
  std::size_t connection_count = 0;
  /// Lists the connections in their order of arrival. It visits all of them, which most commands need not do.
  std::function<std::vector<ConnectionReport>()> connections;
  WallTime now;
  Duration uptime{};
  std::int64_t trace_mask = 0;
  Listing listing{};  ///< filled only for commands that list watches or ephemeral nodes
};

}  // namespace quorate::zookeeper
