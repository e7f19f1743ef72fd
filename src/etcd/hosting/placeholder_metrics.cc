#include "etcd/hosting/metrics.h"

namespace quorate::etcd {
namespace {

constexpr auto kDefragBounds = doubling_bounds<13>(100'000'000);

struct EmptyHistogram {
  std::string_view name;
  std::string_view help;
  std::span<const std::int64_t> bounds = kLatencyBounds;
};

constexpr EmptyHistogram kHistograms[] = {
    {"etcd_debugging_disk_backend_commit_rebalance_duration_seconds",
     "The latency distributions of commit.rebalance called by bboltdb backend."},
    {"etcd_debugging_disk_backend_commit_spill_duration_seconds",
     "The latency distributions of commit.spill called by bboltdb backend."},
    {"etcd_debugging_disk_backend_commit_write_duration_seconds",
     "The latency distributions of commit.write called by bboltdb backend."},
    {"etcd_debugging_server_watch_send_loop_watch_stream_duration_seconds",
     "The total duration in seconds of running through the send loop watch stream response all events."},
    {"etcd_debugging_server_watch_send_loop_watch_stream_duration_per_event_seconds",
     "The average duration in seconds of running through the send loop watch stream response, per event."},
    {"etcd_debugging_server_watch_send_loop_control_stream_duration_seconds",
     "The total duration in seconds of running through the send loop control stream response."},
    {"etcd_debugging_server_watch_send_loop_progress_duration_seconds",
     "The total duration in seconds of running through the progress loop control stream response."},
    {"etcd_debugging_snap_save_marshalling_duration_seconds",
     "The marshalling cost distributions of save called by snapshot."},
    {"etcd_debugging_snap_save_total_duration_seconds", "The total latency distributions of save called by snapshot."},
    {"etcd_disk_backend_defrag_duration_seconds", "The latency distribution of backend defragmentation.",
     kDefragBounds},
    {"etcd_snap_fsync_duration_seconds", "The latency distributions of fsync called by snap."},
    {"etcd_snap_db_fsync_duration_seconds", "The latency distributions of fsyncing .snap.db file"},
    {"etcd_snap_db_save_total_duration_seconds", "The total latency distributions of v3 snapshot save",
     node::kSnapshotBounds},
};

struct Zero {
  std::string_view name;
  std::string_view help;
};

constexpr Zero kGauges[] = {
    {"etcd_debugging_store_watchers", "Count of currently active watchers."},
    {"etcd_disk_defrag_inflight", "Whether or not defrag is active on the member. 1 means active, 0 means not."},
    {"etcd_grpc_proxy_cache_hits_total", "Total number of cache hits"},
    {"etcd_grpc_proxy_cache_keys_total", "Total number of keys/ranges cached"},
    {"etcd_grpc_proxy_cache_misses_total", "Total number of cache misses"},
    {"etcd_grpc_proxy_watchers_coalescing_total", "Total number of current watchers coalescing"},
};

constexpr Zero kCounters[] = {
    {"etcd_debugging_store_expires_total", "Total number of expired keys."},
    {"etcd_debugging_store_watch_requests_total", "Total number of incoming watch requests (new or reestablished)."},
    {"etcd_grpc_proxy_events_coalescing_total", "Total number of events coalescing"},
};

}  // namespace

void add_placeholder_metrics(server::Metrics& metrics) {
  for (const EmptyHistogram& each : kHistograms) {
    metrics.histogram(each.name, each.help, Histogram(each.bounds), server::kNsPerSecond);
  }
  for (const Zero& each : kGauges) {
    metrics.gauge(each.name, each.help, 0);
  }
  for (const Zero& each : kCounters) {
    metrics.counter(each.name, each.help, 0);
  }
}

}  // namespace quorate::etcd
