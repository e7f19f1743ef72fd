#include "server/metrics/node_metrics.h"

#include "base/text.h"
#include "node/health/file_findings.h"
#include "server/members/identity.h"

namespace quorate::server {
namespace {

void add_disk(Metrics& metrics, const NodeMetricSources& sources) {
  metrics.histogram("etcd_disk_wal_fsync_duration_seconds", "The latency distributions of fsync called by WAL.",
                    sources.write_times.syncs, kNsPerSecond);
  metrics.histogram("etcd_disk_wal_write_duration_seconds", "The latency distributions of write called by WAL.",
                    sources.write_times.writes, kNsPerSecond);
  metrics.histogram("etcd_disk_backend_commit_duration_seconds",
                    "The latency distributions of commit called by backend.", sources.flush_times, kNsPerSecond);
  metrics.gauge("etcd_disk_wal_write_bytes_total", "Total number of bytes written in WAL.",
                static_cast<double>(sources.log.bytes_written));
  metrics.counter("quorate_log_frames_total", "Frames written to the log.", static_cast<double>(sources.log.frames));
  metrics.gauge("quorate_log_damaged_places", "Damaged locations found in the WAL at startup.",
                static_cast<double>(sources.damaged_places));
  metrics.gauge("quorate_groups_in_repair",
                "Groups whose replica on this member is waiting for log repair from other members.",
                static_cast<double>(sources.groups_in_repair));
  metrics.gauge("quorate_disk_rolled_back", "1 while this member recovers from a rollback of its disk, 0 otherwise.",
                sources.history.provers.empty() ? 0 : 1);
  metrics.gauge("quorate_quarantined",
                "1 if this member's data differs from the majority's, so that it does not serve; 0 otherwise.",
                sources.history.quarantine ? 1 : 0);
  metrics.gauge("quorate_diverged_peers",
                "Members whose history has forked from this member's, or that are quarantined.",
                static_cast<double>(sources.history.diverged_peers.size()));
  metrics.gauge("quorate_log_live_segments", "Log segments that are still needed.",
                static_cast<double>(sources.log.live_segments));
}

void add_network(Metrics& metrics, const NodeMetricSources& sources) {
  const std::string self = hex(sources.self.value());
  std::uint64_t late_heartbeats = 0;
  for (const peer::LinkStatus& link : sources.links) {
    const std::string peer = hex(link.node.value());
    const Metrics::Labels to = {{"To", peer}};
    const Metrics::Labels from = {{"From", peer}};
    metrics.gauge("etcd_network_active_peers", "The current number of active peer connections.", link.up ? 1 : 0,
                  {{"Local", self}, {"Remote", peer}});
    metrics.counter("etcd_network_disconnected_peers_total", "The total number of disconnected peers.",
                    static_cast<double>(link.losses), {{"Local", self}, {"Remote", peer}});
    metrics.counter("etcd_network_peer_sent_bytes_total", "The total number of bytes sent to peers.",
                    static_cast<double>(link.sent_bytes), to);
    metrics.counter("etcd_network_peer_received_bytes_total", "The total number of bytes received from peers.",
                    static_cast<double>(link.received_bytes), from);
    // Also counts heartbeats that were not sent: without a link, one is lost in each interval.
    const auto lost_heartbeats = static_cast<std::uint64_t>(link.unreachable / sources.heartbeat_interval);
    metrics.counter("etcd_network_peer_sent_failures_total", "The total number of send failures from peers.",
                    static_cast<double>(link.dropped_frames + lost_heartbeats), to);
    metrics.counter("etcd_network_peer_received_failures_total", "The total number of receive failures from peers.",
                    static_cast<double>(link.damaged_frames), from);
    metrics.histogram("etcd_network_peer_round_trip_time_seconds", "Round-Trip-Time histogram between peers",
                      link.round_trips, kNsPerSecond, to);
    metrics.gauge("quorate_peer_version", "Quorate format version used by the peer.", link.version, to);
    metrics.gauge("quorate_peer_timeout_seconds",
                  "Effective election timeout. A peer that is silent for this long is suspected to have failed.",
                  std::chrono::duration<double>(link.timeout).count(), to);
    metrics.counter("quorate_peer_wrong_suspicions_total", "Number of times a suspected peer turned out to be alive.",
                    static_cast<double>(link.wrong_suspicions), to);
    metrics.gauge("quorate_peer_queued_bytes", "Bytes of messages that wait for the link to the peer.",
                  static_cast<double>(link.queued_bytes), to);
    metrics.counter("quorate_peer_saturated_seconds_total", "Time in which messages waited for the link to the peer.",
                    std::chrono::duration<double>(link.saturated).count(), to);
    metrics.counter("quorate_peer_acknowledged_bytes_total", "Bytes of messages that the peer has acknowledged.",
                    static_cast<double>(link.acknowledged_bytes), to);
    metrics.counter("quorate_peer_closed_connections_total", "Established connections to the peer that have ended.",
                    static_cast<double>(link.closed_connections), to);
    late_heartbeats += link.late_heartbeats;
  }
  metrics.counter("etcd_server_heartbeat_send_failures_total",
                  "The total number of leader heartbeat send failures (likely overloaded from slow disk).",
                  static_cast<double>(late_heartbeats));
}

}  // namespace

void add_node_metrics(Metrics& metrics, const NodeMetricSources& sources) {
  metrics.gauge("quorate_version", "Quorate format version used by this member.", sources.version);
  metrics.gauge("quorate_max_cluster_version",
                "The format version of --max-cluster-version on this member; 0 if unset.", sources.max_cluster_version);
  metrics.gauge("quorate_heartbeat_interval_seconds", "The value of --heartbeat-interval on this member.",
                std::chrono::duration<double>(sources.heartbeat_interval).count());
  metrics.gauge("quorate_election_timeout_seconds", "The value of --election-timeout on this member.",
                std::chrono::duration<double>(sources.election_timeout).count());
  add_disk(metrics, sources);
  add_network(metrics, sources);
  for (const auto& [name, count] : sources.traces.by_name()) {
    metrics.counter("quorate_trace_total", "Number of times each trace point was hit.", static_cast<double>(count),
                    {{"trace_point", std::string(name)}});
  }
  metrics.add_process();
}

void add_file_metrics(Metrics& metrics, const health::NodeReport& report) {
  for (const health::CertificateReport& certificate : report.certificates) {
    metrics.gauge("quorate_certificate_expiry_timestamp_seconds",
                  "When the certificate or certificate authority in a port's file expires.",
                  static_cast<double>(certificate.expires_at_s),
                  {{"port", certificate.port},
                   {"kind", certificate.is_authority ? "authority" : "certificate"},
                   {"file", certificate.file}});
  }
  const std::string blocker = health::find_restart_blocker(health::ClusterSummary({report}), report.self);
  metrics.gauge(
      "quorate_restart_blocked",
      "1 if this member's TLS files or configuration file would keep it from starting or rejoining, 0 otherwise.",
      blocker.empty() ? 0 : 1);
}

void add_client_memory_metrics(Metrics& metrics, const rpc::ClientMemory& memory) {
  metrics.gauge("quorate_client_memory_bytes",
                "Memory used by the connections, watches, requests and unread responses of all clients.",
                static_cast<double>(memory.bytes()));
  metrics.gauge("quorate_client_memory_limit_bytes", "Upper limit on quorate_client_memory_bytes.",
                static_cast<double>(memory.limit_bytes()));
  metrics.gauge("quorate_client_memory_waiters", "Connections and responses that wait for client memory.",
                static_cast<double>(memory.waiter_count()));
  metrics.counter("quorate_client_memory_cut_offs_total",
                  "Client connections closed because they held memory without progress, or flooded the node.",
                  static_cast<double>(memory.cut_off_count()));
}

void add_resource_metrics(Metrics& metrics, const std::vector<health::ResourceUsage>& resources) {
  for (const health::ResourceUsage& usage : resources) {
    const Metrics::Labels labels = {{"resource", std::string(health::resource_name(usage.resource))}};
    metrics.gauge(
        "quorate_resource_used",
        "Use of a limited resource: bytes of memory, client_memory or disk, or the number of inodes or connections.",
        static_cast<double>(usage.used), labels);
    metrics.gauge("quorate_resource_limit", "The value of quorate_resource_used at which refusals begin.",
                  static_cast<double>(usage.limit), labels);
    metrics.gauge("quorate_resource_nearly_full", "1 if the resource is nearly full or full, 0 otherwise.",
                  usage.is_nearly_full ? 1 : 0, labels);
    metrics.gauge("quorate_resource_full", "1 if the resource is full, 0 otherwise.", usage.is_full ? 1 : 0, labels);
  }
}

void add_client_metrics(Metrics& metrics, const ClientListener& clients) {
  metrics.counter("etcd_network_client_grpc_received_bytes_total",
                  "The total number of bytes received from grpc clients.",
                  static_cast<double>(clients.received_bytes()));
  metrics.counter("etcd_network_client_grpc_sent_bytes_total", "The total number of bytes sent to grpc clients.",
                  static_cast<double>(clients.sent_bytes()));
  metrics.gauge("quorate_client_connections", "Open client connections.",
                static_cast<double>(clients.connection_count()));
  for (const auto& [reason, count] : clients.ended_connections()) {
    metrics.counter("quorate_client_connections_ended_total",
                    "Client connections closed by this server, by reason (GOAWAY for HTTP/2).",
                    static_cast<double>(count), {{"reason", std::string(reason)}});
  }
  for (const auto& [reason, count] : clients.reset_streams()) {
    metrics.counter("quorate_client_streams_reset_total",
                    "HTTP/2 streams reset by this server (RST_STREAM), by error code.", static_cast<double>(count),
                    {{"reason", std::string(reason)}});
  }
}

}  // namespace quorate::server
