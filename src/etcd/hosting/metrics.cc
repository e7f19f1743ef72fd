#include "etcd/hosting/metrics.h"

#include <cmath>
#include <utility>

#include "base/text.h"
#include "etcd/api/reported_version.h"
#include "etcd/service/watch_interface.h"
#include "server/members/identity.h"
#include "server/metrics/node_metrics.h"

namespace quorate::etcd {
namespace {

double number(std::uint64_t count) { return static_cast<double>(count); }

/// Turns "3.6.14" into "3.6".
std::string minor_version(std::string_view version) { return std::string(version.substr(0, version.rfind('.'))); }

void add_role(server::Metrics& metrics, const EtcdMetricSources& sources) {
  const consensus::CoreStatus status = sources.service.status();
  metrics.gauge("etcd_server_has_leader", "Whether or not a leader exists. 1 is existence, 0 is not.",
                status.leader.is_none() ? 0 : 1);
  metrics.gauge("etcd_server_is_leader", "Whether or not this member is a leader. 1 if is, 0 otherwise.",
                status.role == consensus::Role::leader ? 1 : 0);
  metrics.gauge("etcd_server_is_learner", "Whether or not this member is a learner. 1 if is, 0 otherwise.",
                sources.service.is_learner() ? 1 : 0);
  metrics.counter("etcd_server_leader_changes_seen_total", "The number of leader changes seen.",
                  number(sources.leader_changes));
  metrics.gauge("etcd_server_proposals_committed_total", "The total number of consensus proposals committed.",
                number(status.commit.value()));
  metrics.gauge("etcd_server_proposals_applied_total", "The total number of consensus proposals applied.",
                number(sources.service.store().applied().value()));
}

void add_identity(server::Metrics& metrics, const EtcdMetricSources& sources) {
  const std::string self = hex(sources.self.value());
  metrics.gauge("etcd_server_version", "Which version is running. 1 for 'server_version' label with current version.",
                1, {{"server_version", std::string(kServerVersion)}});
  metrics.gauge("etcd_cluster_version",
                "Which version is running. 1 for 'cluster_version' label with current cluster version", 1,
                {{"cluster_version", minor_version(kClusterVersion)}});
  metrics.gauge("etcd_server_go_version",
                "Which Go version server is running with. 1 for 'server_go_version' label with current version.", 1,
                {{"server_go_version", "none: C++, gcc " __VERSION__}});
  metrics.gauge("quorate_cluster_version", server::kClusterVersionHelp,
                static_cast<double>(sources.service.cluster_version()));
  metrics.gauge("etcd_server_id", "Server or member ID in hexadecimal format. 1 for 'server_id' label with current ID.",
                1, {{"server_id", self}});
  metrics.gauge("etcd_debugging_auth_revision", "The current revision of auth store.",
                number(sources.service.store().auth().revision()));
  for (const Feature& feature : all_features()) {
    metrics.gauge("etcd_server_feature_enabled", "Whether or not a feature is enabled. 1 is enabled, 0 is not.",
                  sources.features.is_on(feature.name) ? 1 : 0,
                  {{"name", std::string(feature.name)}, {"stage", std::string(feature.stage)}});
  }
  for (const consensus::MemberUrls& member : sources.service.member_urls()) {
    metrics.gauge("etcd_network_known_peers", "The current number of known peers.", 1,
                  {{"Local", self}, {"Remote", hex(member.node.value())}});
  }
  for (const store::Alarm& alarm : sources.service.store().alarms()) {
    metrics.gauge("etcd_debugging_server_alarms",
                  "Alarms for every member in cluster. 1 for 'server_id' label with current ID. 2 for 'alarm_type' "
                  "label with type of this alarm",
                  1, {{"server_id", hex(alarm.member)}, {"alarm_type", alarm.type == 1 ? "NOSPACE" : "CORRUPT"}});
  }
}

void add_requests(server::Metrics& metrics, const EtcdMetricSources& sources, const KvStats& stats) {
  metrics.gauge("etcd_server_proposals_pending", "The current number of pending proposals to commit.",
                number(stats.pending_writes));
  metrics.counter("etcd_server_proposals_failed_total", "The total number of failed proposals seen.",
                  number(stats.failed_writes));
  metrics.counter("etcd_server_read_indexes_failed_total", "The total number of failed read indexes seen.",
                  number(stats.failed_reads));
  metrics.counter(
      "etcd_server_slow_read_indexes_total",
      "The total number of pending read indexes not in sync with leader's or timed out read index requests.",
      number(stats.slow_reads));
  metrics.counter("promhttp_metric_handler_requests_total", "Total number of scrapes by HTTP status code.",
                  number(sources.health.metrics_reads - 1), {{"code", "200"}});
  metrics.gauge("promhttp_metric_handler_requests_in_flight", "Current number of scrapes being served.", 1);
  metrics.counter("etcd_server_health_success", "The total number of successful health checks",
                  number(sources.health.successes));
  metrics.counter("etcd_server_health_failures", "The total number of failed health checks",
                  number(sources.health.failures));
  for (const auto& [check, counts] : sources.health.checks) {
    const server::Metrics::Labels labels = {{"type", std::string(check.first)}, {"name", std::string(check.second)}};
    metrics.gauge("etcd_server_healthcheck", "The result of each kind of healthcheck.", counts.is_ok ? 1 : 0, labels);
    for (const auto& [status, count] : {std::pair("success", counts.successes), std::pair("error", counts.failures)}) {
      server::Metrics::Labels with_status = labels;
      with_status.emplace_back("status", status);
      metrics.counter("etcd_server_healthchecks_total", "The total number of each kind of healthcheck.", number(count),
                      std::move(with_status));
    }
  }
}

void add_store(server::Metrics& metrics, const EtcdMetricSources& sources) {
  const store::Store& store = sources.service.store();
  const store::StoreStats& stats = store.stats();
  metrics.gauge("etcd_server_quota_backend_bytes", "Current backend storage quota size in bytes.",
                static_cast<double>(sources.quota_bytes));
  // Both gauges report the size that counts against the quota, so that alerts fire when the quota is nearly reached.
  metrics.gauge("etcd_mvcc_db_total_size_in_bytes",
                "Total size of the underlying database physically allocated in bytes.", number(store.size_bytes()));
  metrics.gauge("etcd_mvcc_db_total_size_in_use_in_bytes",
                "Total size of the underlying database logically in use in bytes.", number(store.size_bytes()));
  metrics.gauge("quorate_record_store_bytes",
                "Size of the storage engine's files, including deleted data that has not yet been compacted.",
                number(sources.engine_bytes));
  metrics.gauge("quorate_saved_index_revision",
                "Revision of the saved key index, or 0 if no index has been saved (as in small stores). Only newer "
                "values are read at startup.",
                static_cast<double>(stats.saved_index_revision));
  metrics.gauge("quorate_start_read_bytes", "Bytes of keys and values read at startup to build the key index.",
                number(stats.start_read_bytes));
  metrics.counter("quorate_watch_history_records_total",
                  "Records read from the history for watchers that catch up, including those of other keys.",
                  number(stats.history_records));
  metrics.gauge("etcd_mvcc_db_open_read_transactions", "The number of currently open read transactions", 0);
  metrics.counter("etcd_mvcc_put_total", "Total number of puts seen by this member.", number(stats.puts));
  metrics.counter("etcd_mvcc_delete_total", "Total number of deletes seen by this member.", number(stats.deletes));
  metrics.counter("etcd_mvcc_range_total", "Total number of ranges seen by this member.", number(stats.ranges));
  metrics.counter("etcd_mvcc_txn_total", "Total number of txns seen by this member.", number(stats.txns));
  metrics.gauge("etcd_debugging_mvcc_total_put_size_in_bytes", "The total size of put kv pairs seen by this member.",
                number(stats.put_bytes));
  metrics.gauge("etcd_debugging_mvcc_current_revision", "The current revision of store.",
                static_cast<double>(store.revision()));
  metrics.gauge("etcd_debugging_mvcc_compact_revision", "The revision of the last compaction in store.",
                static_cast<double>(store.compact_revision()));
  metrics.gauge("etcd_debugging_mvcc_keys_total", "Total number of keys.", number(store.key_count()));
  metrics.counter("etcd_debugging_mvcc_db_compaction_keys_total", "Total number of db keys compacted.",
                  number(stats.compacted_records));
  metrics.counter("etcd_server_slow_apply_total",
                  "The total number of slow apply requests (likely overloaded from slow disk).",
                  number(stats.slow_commands));
}

std::string_view operation_name(store::CommandKind kind) {
  switch (kind) {
    case store::CommandKind::put: return "Put";
    case store::CommandKind::delete_range: return "DeleteRange";
    case store::CommandKind::txn: return "Txn";
    case store::CommandKind::compact: return "Compaction";
    case store::CommandKind::lease_grant: return "LeaseGrant";
    case store::CommandKind::lease_revoke: return "LeaseRevoke";
    case store::CommandKind::lease_checkpoint: return "LeaseCheckpoint";
    case store::CommandKind::alarm: return "Alarm";
    case store::CommandKind::publish_member: return "ClusterMemberAttrSet";
    case store::CommandKind::raise_version: return "ClusterVersionSet";
    default: return "unknown";
  }
}

void add_apply_times(server::Metrics& metrics, const EtcdMetricSources& sources, const KvStats& stats) {
  for (const auto& [key, times] : sources.service.store().stats().apply_times) {
    metrics.histogram("etcd_server_apply_duration_seconds", "The latency distributions of v2 apply called by backend.",
                      times, server::kNsPerSecond,
                      {{"version", "v3"},
                       {"op", std::string(operation_name(key.first))},
                       {"success", key.second ? "true" : "false"}});
  }
  metrics.histogram("etcd_debugging_mvcc_index_compaction_pause_duration_milliseconds",
                    "Bucketed histogram of index compaction pause duration.", stats.index_pauses,
                    server::kNsPerMillisecond);
  metrics.histogram("etcd_debugging_mvcc_db_compaction_pause_duration_milliseconds",
                    "Bucketed histogram of db compaction pause duration.", stats.compaction_pauses,
                    server::kNsPerMillisecond);
  metrics.histogram("etcd_debugging_mvcc_db_compaction_total_duration_milliseconds",
                    "Bucketed histogram of db compaction total duration.", stats.compactions,
                    server::kNsPerMillisecond);
  metrics.gauge("etcd_debugging_mvcc_db_compaction_last",
                "The unix time of the last db compaction. Resets to 0 on start.",
                std::floor(static_cast<double>(stats.last_compaction_ms) / 1000));
}

void add_leases_and_watches(server::Metrics& metrics, const EtcdMetricSources& sources, const KvStats& stats) {
  metrics.counter("etcd_debugging_lease_granted_total", "The total number of granted leases.",
                  number(stats.leases_granted));
  metrics.counter("etcd_debugging_lease_revoked_total", "The total number of revoked leases.",
                  number(stats.leases_revoked));
  metrics.counter("etcd_debugging_lease_renewed_total", "The number of renewed leases seen by the leader.",
                  number(stats.renewals));
  metrics.histogram("etcd_debugging_lease_ttl_total", "Bucketed histogram of lease TTLs.", stats.lease_ttls, 1);
  metrics.counter("etcd_debugging_server_lease_expired_total", "The total number of expired leases.",
                  number(stats.expired));
  const WatchHub& watches = sources.service.watches();
  metrics.gauge("etcd_debugging_mvcc_watch_stream_total", "Total number of watch streams.",
                number(sources.api.watch_stream_count()));
  metrics.gauge("etcd_debugging_mvcc_watcher_total", "Total number of watchers.", number(watches.watcher_count()));
  metrics.gauge("etcd_debugging_mvcc_slow_watcher_total", "Total number of unsynced slow watchers.",
                number(watches.slow_watcher_count()));
  metrics.counter("etcd_debugging_mvcc_events_total", "Total number of events sent by this member.",
                  number(stats.events_sent));
  // No event is ever pending, because it is sent in the loop iteration that applied it. Slow watchers read the history.
  metrics.gauge("etcd_debugging_mvcc_pending_events_total", "Total number of pending events to be sent.", 0);
}

void add_snapshots(server::Metrics& metrics, const node::SnapshotCounts& counts) {
  const auto add = [&metrics](const std::map<NodeId, node::SnapshotCounts::Row>& rows, const std::string& what,
                              const std::string& label) {
    const std::string name = "etcd_network_snapshot_" + what;
    for (const auto& [peer, row] : rows) {
      const server::Metrics::Labels labels = {{label, hex(peer.value())}};
      metrics.counter(name + "_success", "Total number of successful snapshot " + what + "s", number(row.successes),
                      labels);
      metrics.counter(name + "_failures", "Total number of snapshot " + what + " failures", number(row.failures),
                      labels);
      metrics.gauge(name + "_inflights_total", "Total number of inflight snapshot " + what + "s", number(row.running),
                    labels);
      metrics.histogram(name + "_total_duration_seconds", "Total latency distributions of v3 snapshot " + what + "s",
                        row.times, server::kNsPerSecond, labels);
    }
  };
  add(counts.sent(), "send", "To");
  add(counts.received(), "receive", "From");
  std::uint64_t receiving = 0;
  for (const auto& [peer, row] : counts.received()) {
    receiving += row.running;
  }
  metrics.gauge("etcd_server_snapshot_apply_in_progress_total",
                "1 if the server is applying the incoming snapshot. 0 if none.", receiving > 0 ? 1 : 0);
}

void add_stages(server::Metrics& metrics, const EtcdMetricSources& sources) {
  for (std::size_t i = 0; i < group::PutLatencyStages::kNames.size(); ++i) {
    const group::PutLatencyStages::Sum& sum = sources.stages.sums()[i];
    metrics.histogram_of_totals("quorate_put_stage_seconds", "Time spent in each stage of sampled put requests.",
                                sum.count, std::chrono::duration<double>(sum.total).count(),
                                {{"stage", std::string(group::PutLatencyStages::kNames[i])}});
  }
}

}  // namespace

void add_etcd_metrics(server::Metrics& metrics, const EtcdMetricSources& sources) {
  const KvStats stats = sources.service.stats();
  add_role(metrics, sources);
  add_identity(metrics, sources);
  add_requests(metrics, sources, stats);
  add_store(metrics, sources);
  add_apply_times(metrics, sources, stats);
  add_leases_and_watches(metrics, sources, stats);
  add_snapshots(metrics, sources.snapshots);
  add_stages(metrics, sources);
  add_call_metrics(metrics, sources.api, sources.is_extensive);
  add_placeholder_metrics(metrics);
}

}  // namespace quorate::etcd
