#include "server/metrics/member_metrics.h"

#include <algorithm>
#include <string>

#include "node/consistency/consistency_check.h"
#include "server/metrics/node_metrics.h"

namespace quorate::server {
namespace {

void add_service_metrics(Metrics& metrics, node::Node& node, const health::NodeReport& report) {
  for (const health::ServiceReport& service : report.services) {
    if (service.is_hosted && service.needs_leader) {
      metrics.gauge("quorate_service_has_leader",
                    "1 if every group in the service has a leader known to this member, 0 otherwise.",
                    service.leader.is_none() ? 0 : 1, {{"service", service.name}});
    }
  }
  for (const auto& hosted : node.services()) {
    const std::string service = hosted->name();
    const auto serves = [&node](GroupId group) {
      const auto* const state = node.serving().find(group);
      return state == nullptr || state->is_serving();
    };
    metrics.gauge("quorate_service_serving",
                  "0 while this member starts, is behind the others or is quarantined, 1 otherwise.",
                  std::ranges::all_of(node.groups_of(*hosted), serves) ? 1 : 0, {{"service", service}});
    const health::BackupStatus backup = node.health().backup_of(service);
    metrics.gauge("quorate_backup_restorable_timestamp_seconds",
                  "The latest time to which a backup can restore the service; 0 if unknown.",
                  static_cast<double>(backup.restorable_ms()) / 1000, {{"service", service}});
    metrics.gauge("quorate_backup_max_age_seconds", "The --max-age of the backup command; 0 if it gave none.",
                  static_cast<double>(backup.max_age_ms()) / 1000, {{"service", service}});
    const std::int64_t now_ms = node.context().clock.majority_time().earliest.unix_ms;
    for (const health::BackupTask task : health::kBackupTasks) {
      metrics.gauge("quorate_backup_failing", "1 while a backup command reports that this task fails, 0 otherwise.",
                    backup.failure_of(task, now_ms) != nullptr ? 1 : 0,
                    {{"service", service}, {"task", std::string(health::task_name(task))}});
    }
  }
}

}  // namespace

void add_member_metrics(Metrics& metrics, const MemberMetricSources& sources) {
  node::Node& node = sources.node;
  metrics.gauge("quorate_build_info", "Always 1. The labels are the release and the commit of this member's program.",
                1, {{"release", QUORATE_VERSION}, {"commit", sources.options.commit}});
  const health::NodeReport report = node.health().report();
  add_resource_metrics(metrics, report.resources);
  add_file_metrics(metrics, report);
  add_service_metrics(metrics, node, report);
  const group::Host& host = node.host();
  const consensus::CoreConfig& core = node.options().core;
  if (const node::ConsistencyCheck* check = node.consistency(); check != nullptr) {
    metrics.counter("quorate_replica_comparisons_total", "Completed comparisons in which this member took part.",
                    static_cast<double>(check->comparisons()));
    metrics.counter("quorate_replica_mismatches_total", "Comparisons that confirmed a difference between replicas.",
                    static_cast<double>(check->mismatches()));
  }
  for (std::size_t reason = 0; reason < AuditLog::kDropReasons.size(); ++reason) {
    metrics.counter("quorate_audit_dropped_records_total", "Records that are missing from the audit log.",
                    static_cast<double>(sources.audit_log.dropped(reason)),
                    {{"reason", std::string(AuditLog::kDropReasons[reason])}});
  }
  add_client_memory_metrics(metrics, sources.client_memory);
  metrics.gauge("quorate_client_queued_requests",
                "Client requests that wait in the fair queues, or behind others of their connection.",
                static_cast<double>(sources.admission.waiting() + sources.client_memory.backlog.waiting_calls));
  metrics.counter("quorate_client_late_requests_total",
                  "Client requests that were refused because they would have missed their deadline.",
                  static_cast<double>(sources.admission.late_count() + sources.client_memory.backlog.late_calls));
  add_node_metrics(metrics, {.self = node.identity().self,
                             .version = core.version,
                             .max_cluster_version = sources.options.replication.max_cluster_version,
                             .links = host.links(),
                             .log = host.log_stats(),
                             .files = sources.files.stats(),
                             .write_times = sources.files.write_times(),
                             .flush_times = host.flush_times(),
                             .heartbeat_interval = core.heartbeat_interval,
                             .election_timeout = core.election_timeout,
                             .damaged_places = host.recovery().damage.size(),
                             .groups_in_repair = host.groups_in_repair(),
                             .history = host.history(),
                             .traces = sources.traces});
}

}  // namespace quorate::server
