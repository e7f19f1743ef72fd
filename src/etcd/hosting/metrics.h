#pragma once
// The metrics of a node with etcd's API, under etcd's names.

#include <cstdint>

#include "etcd/api/server/api.h"
#include "etcd/hosting/feature_gates.h"
#include "etcd/http/http_endpoints.h"
#include "etcd/service/kv_service.h"
#include "group/replica/put_latency_stages.h"
#include "node/monitoring/snapshot_counts.h"
#include "server/metrics/load_report.h"
#include "server/metrics/metrics.h"

namespace quorate::etcd {

struct EtcdMetricSources {
  NodeId self;
  const Api& api;
  const http::HealthCounts& health;
  std::uint64_t engine_bytes = 0;
  std::int64_t quota_bytes = 0;  ///< negative means no quota
  std::uint64_t leader_changes = 0;
  const node::SnapshotCounts& snapshots;
  const group::PutLatencyStages& stages;
  KvService& service;
  const FeatureGates& features;
  bool is_extensive = false;  ///< --metrics=extensive: adds latency histograms for all calls
};

void add_etcd_metrics(server::Metrics& metrics, const EtcdMetricSources& sources);
/// Adds the call counts of each gRPC method, and the request latencies.
void add_call_metrics(server::Metrics& metrics, const Api& api, bool is_extensive);
/// Adds request counts, errors and latencies to `load`, for the web UI. It excludes the calls that tools and the web UI
/// itself use to monitor the cluster.
void add_call_load(server::ServiceLoad& load, const Api& api);

/// Adds metrics for the parts of etcd that do not exist here, so that no dashboard panel is empty. Their values are
/// always 0, as in an etcd that does not use those parts.
void add_placeholder_metrics(server::Metrics& metrics);

}  // namespace quorate::etcd
