#include "zookeeper/api/mntr_metrics.h"

#include <cmath>

#include "zookeeper/api/four_letter_words.h"
#include "zookeeper/api/number_format.h"

namespace quorate::zookeeper {
namespace {

constexpr double kNsPerMs = 1e6;

class MetricList {
 public:
  void text(std::string_view name, std::string_view value) { list_.push_back({name, std::string(value)}); }
  void gauge(std::string_view name, std::integral auto value, std::string key = {}) {
    list_.push_back({.name = name, .value = static_cast<std::int64_t>(value), .key = std::move(key)});
  }
  void decimal(std::string_view name, double value) { list_.push_back({name, value}); }
  void counter(std::string_view name, std::uint64_t value) {
    list_.push_back({.name = name, .value = static_cast<std::int64_t>(value), .is_counter = true});
  }
  void counts(std::string_view name, const Histogram& values) {
    list_.push_back({name, ServerMetric::Summary{.values = values}});
  }
  void times(std::string_view name, const Histogram& values, bool has_tail = false) {
    list_.push_back({name, ServerMetric::Summary{.values = values, .unit = kNsPerMs, .has_tail = has_tail}});
  }
  void latencies(std::string_view name, const DetailedLatencies& all) {
    list_.push_back(
        {name,
         ServerMetric::Summary{
             .values = all.times, .unit = kNsPerMs, .has_tail = true, .range = std::pair(all.min_ms, all.max_ms)}});
  }
  [[nodiscard]] std::vector<ServerMetric> take() { return std::move(list_); }

 private:
  std::vector<ServerMetric> list_;
};

void add_clients(MetricList& list, const ServerReport& server) {
  const ServerTraffic& traffic = server.traffic;
  list.gauge("num_alive_connections", server.connection_count);
  list.decimal("avg_latency", traffic.latencies.average_ms());
  list.decimal("connection_drop_probability", server.refused_share);
  list.gauge("min_latency", traffic.latencies.min_ms);
  list.gauge("max_latency", traffic.latencies.max_ms);
  list.gauge("outstanding_requests", server.tree.pending);
  list.gauge("last_client_response_size", traffic.response_bytes.last);
  list.gauge("min_client_response_size", traffic.response_bytes.min);
  list.gauge("max_client_response_size", traffic.response_bytes.max);
  list.gauge("packets_received", traffic.received);
  list.gauge("packets_sent", traffic.sent);
  list.gauge("auth_failed_count", traffic.failed_authentications);
  list.gauge("non_mtls_remote_conn_count", traffic.plain_remote_connections);
  list.gauge("non_mtls_local_conn_count", traffic.plain_local_connections);
  list.counter("bytes_received_count", traffic.received_bytes);
  list.counter("response_bytes", traffic.sent_bytes - traffic.event_bytes);
  list.counter("watch_bytes", traffic.event_bytes);
  list.counter("connection_request_count", traffic.connect_requests);
  list.counter("connection_revalidate_count", traffic.continued_sessions);
  list.counter("connection_rejected", traffic.rejected_connections);
  list.counter("connection_drop_count", traffic.dropped_connections);
  list.counter("large_requests_rejected", traffic.rejected_requests);
  list.counter("request_throttle_wait_count", traffic.throttle_waits);
  list.counter("throttled_ops", traffic.throttled_requests);
  list.counter("stale_requests_dropped", traffic.dropped_requests);
  list.counter("unsuccessful_handshake", traffic.failed_handshakes);
  list.counter("sessionless_connections_expired", traffic.expired_without_session);
  list.latencies("readlatency", traffic.reads);
  list.latencies("updatelatency", traffic.updates);
}

void add_tree(MetricList& list, const ServerReport& server) {
  const ZnodeStats& tree = server.tree;
  list.gauge("znode_count", tree.nodes);
  list.gauge("ephemerals_count", tree.ephemerals);
  list.gauge("approximate_data_size", tree.data_bytes);
  list.gauge("watch_count", tree.watches);
  list.gauge("global_sessions", tree.sessions);
  list.gauge("local_sessions", 0);
  list.counter("stale_sessions_expired", tree.expired_sessions);
  list.counts("node_created_watch_count", tree.watchers.created);
  list.counts("node_deleted_watch_count", tree.watchers.deleted);
  list.counts("node_changed_watch_count", tree.watchers.data_changed);
  list.counts("node_children_watch_count", tree.watchers.children_changed);
  for (const auto& [name, quota] : server.service.report_quotas()) {
    list.gauge("quota_count_limit_per_namespace", quota.count_limit, name);
    list.gauge("quota_bytes_limit_per_namespace", quota.bytes_limit, name);
    list.gauge("quota_count_usage_per_namespace", quota.count, name);
    list.gauge("quota_bytes_usage_per_namespace", quota.bytes, name);
  }
}

void add_node(MetricList& list, const ServerReport& server) {
  const DescriptorCounts descriptors = server.info.descriptors();
  const NodeTimes times = server.info.times();
  list.gauge("open_file_descriptor_count", descriptors.open);
  list.gauge("max_file_descriptor_count", descriptors.limit);
  list.gauge("uptime", in_ms(server.uptime));
  list.times("fsynctime", times.log_syncs);
  list.times("snapshottime", times.flushes);
  list.times("dbinittime", times.recovery);
  list.counter("unrecoverable_error_count", 0);  // always 0, because the first such error ends the process
}

void add_elections(MetricList& list, const ServerReport& server) {
  const LeadershipStats& leadership = server.tree.leadership;
  list.counter("looking_count", leadership.losses);
  list.times("election_time", leadership.elections);
  list.times("unavailable_time", leadership.outages);
  list.times("leader_unavailable_time", leadership.own_outages);
  list.counter("proposal_count", server.tree.proposed);
  list.counter("commit_count", leadership.commits);
  list.counter("snap_count", server.tree.sent_snapshots);
  list.times("quorum_ack_latency", server.info.times().commits, true);
}

void add_ensemble(MetricList& list, const ServerReport& server, const EnsembleStatus& ensemble) {
  list.gauge("quorum_size", ensemble.voters);
  ensemble.votes ? list.gauge("synced_observers", ensemble.synced_observers)
                 : list.text("observer_master_id", std::to_string(server.info.admin().leader_id));
  if (server.tree.is_leader) {
    list.gauge("learners", ensemble.connected);
    list.gauge("synced_followers", ensemble.synced_followers);
    list.gauge("synced_non_voting_followers", 0);
    list.gauge("pending_syncs", ensemble.connected - ensemble.synced_followers - ensemble.synced_observers);
    list.gauge("leader_uptime", in_ms(server.tree.leadership.leads_for));
    list.gauge("last_proposal_size", server.tree.proposals.last);
    list.gauge("min_proposal_size", server.tree.proposals.min);
    list.gauge("max_proposal_size", server.tree.proposals.max);
  }
}

}  // namespace

std::vector<ServerMetric> metrics_of(const ServerReport& server) {
  const EnsembleStatus ensemble = server.info.ensemble();
  MetricList list;
  list.text("version", server.version);
  list.text("server_state", mode_of(server, ensemble));
  if (!ensemble.is_alone()) {
    const char* const voter_state = server.tree.is_leader ? "leading - broadcast" : "following - broadcast";
    list.text("peer_state", !ensemble.votes ? "observing - broadcast" : voter_state);
  }
  add_clients(list, server);
  add_tree(list, server);
  add_node(list, server);
  add_elections(list, server);
  if (!ensemble.is_alone()) {
    add_ensemble(list, server, ensemble);
  }
  return list.take();
}

std::string text_of(const ServerMetric& metric) {
  if (const auto* const text = std::get_if<std::string>(&metric.value)) {
    return *text;
  }
  const auto* const decimal = std::get_if<double>(&metric.value);
  return decimal == nullptr ? std::to_string(std::get<std::int64_t>(metric.value)) : as_decimal(*decimal);
}

std::vector<std::pair<std::string_view, std::string>> parts_of(const ServerMetric::Summary& summary) {
  const auto count = static_cast<double>(summary.values.count());
  const double sum = static_cast<double>(summary.values.sum()) / summary.unit;
  std::vector<std::pair<std::string_view, std::string>> parts = {{"avg_", as_decimal(count == 0 ? 0 : sum / count)}};
  if (summary.range) {
    parts.emplace_back("min_", std::to_string(summary.range->first));
    parts.emplace_back("max_", std::to_string(summary.range->second));
  }
  parts.emplace_back("cnt_", std::to_string(summary.values.count()));
  parts.emplace_back("sum_", std::to_string(std::llround(sum)));  // some tools accept only integers
  return parts;
}

}  // namespace quorate::zookeeper
