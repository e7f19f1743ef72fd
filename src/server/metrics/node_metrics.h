#pragma once
// The metrics common to all nodes, under etcd's names where the meaning is the same. See also etcd/hosting/metrics.h.

#include <cstdint>
#include <map>
#include <string>
#include <string_view>
#include <vector>

#include "env/posix/files.h"
#include "group/host/host.h"
#include "net/peer/mesh.h"
#include "server/listen/client_listener.h"
#include "server/metrics/metrics.h"
#include "server/metrics/trace_counts.h"
#include "wal/log.h"

namespace quorate::server {

inline constexpr std::string_view kClusterVersionHelp = "Quorate format and command version supported by all members.";

/// The inputs of add_node_metrics().
struct NodeMetricSources {
  NodeId self;
  Version version = 0;  ///< this node's running version
  Version max_cluster_version = 0;
  std::vector<peer::LinkStatus> links;
  wal::LogStats log;
  const posix::FileStats& files;
  const posix::WriteTimes& write_times;  ///< write times of the log
  const Histogram& flush_times;          ///< flush times of the record store
  Duration heartbeat_interval{};
  Duration election_timeout{};
  std::uint64_t damaged_places = 0;    ///< damaged locations found in the WAL at startup
  std::uint64_t groups_in_repair = 0;  ///< groups whose local replica is waiting for log repair
  group::HistoryStatus history{};
  const TraceCounts& traces;
};

void add_node_metrics(Metrics& metrics, const NodeMetricSources& sources);
/// Adds the connection metrics of the frontend that serves the client URLs.
void add_client_metrics(Metrics& metrics, const ClientListener& clients);
void add_resource_metrics(Metrics& metrics, const std::vector<health::ResourceUsage>& resources);
/// Adds the expiry of the certificates, and whether the member would come back after a restart.
void add_file_metrics(Metrics& metrics, const health::NodeReport& report);
void add_client_memory_metrics(Metrics& metrics, const rpc::ClientMemory& memory);

}  // namespace quorate::server
