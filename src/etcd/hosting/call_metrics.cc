#include <algorithm>
#include <numeric>
#include <utility>

#include "etcd/hosting/metrics.h"

namespace quorate::etcd {
namespace {

constexpr std::string_view kCodeNames[] = {
    "OK",       "Canceled",       "Unknown",          "InvalidArgument",   "DeadlineExceeded",
    "NotFound", "AlreadyExists",  "PermissionDenied", "ResourceExhausted", "FailedPrecondition",
    "Aborted",  "OutOfRange",     "Unimplemented",    "Internal",          "Unavailable",
    "DataLoss", "Unauthenticated"};

double count_of(std::uint64_t count) { return static_cast<double>(count); }
std::string success_text(std::size_t succeeded) { return succeeded == 0 ? "false" : "true"; }

void add_method(server::Metrics& metrics, const MethodStats& stats, bool is_extensive) {
  const server::Metrics::Labels labels = {{"grpc_method", std::string(stats.method)},
                                          {"grpc_service", std::string(stats.service)},
                                          {"grpc_type", std::string(stats.type)}};
  metrics.counter("grpc_server_started_total", "Total number of RPCs started on the server.", count_of(stats.started),
                  labels);
  metrics.counter("grpc_server_msg_received_total", "Total number of RPC stream messages received on the server.",
                  count_of(stats.received), labels);
  metrics.counter("grpc_server_msg_sent_total", "Total number of gRPC stream messages sent by the server.",
                  count_of(stats.sent), labels);
  for (std::size_t code = 0; code < stats.handled.size(); ++code) {
    server::Metrics::Labels with_code = labels;
    with_code.insert(with_code.begin(), {"grpc_code", std::string(kCodeNames[code])});
    metrics.counter("grpc_server_handled_total",
                    "Total number of RPCs completed on the server, regardless of success or failure.",
                    count_of(stats.handled[code]), std::move(with_code));
  }
  if (is_extensive) {
    metrics.histogram("grpc_server_handling_seconds",
                      "Histogram of response latency (seconds) of gRPC that had been application-level handled by the "
                      "server.",
                      stats.times, server::kNsPerSecond, labels);
  }
}

void add_times(server::Metrics& metrics, std::string_view name, std::string_view help, const LatencyBySuccess& times,
               const server::Metrics::Labels& labels) {
  for (std::size_t succeeded = 0; succeeded < times.histograms.size(); ++succeeded) {
    if (const Histogram& histogram = times.histograms[succeeded]; histogram.count() > 0) {
      server::Metrics::Labels with_success = labels;
      with_success.emplace_back("success", success_text(succeeded));
      metrics.histogram(name, help, histogram, server::kNsPerSecond, with_success);
    }
  }
}

/// The type of a request, as etcd names it: "Put", "Compaction", "AuthUserAdd". Empty if etcd does not time this
/// method.
std::string request_type(const MethodStats& stats) {
  if (stats.service == "etcdserverpb.Auth") {
    return (stats.method.starts_with("Auth") ? "" : "Auth") + std::string(stats.method);
  }
  static constexpr std::string_view kSame[] = {"Range",      "Put",         "DeleteRange", "Txn",
                                               "LeaseGrant", "LeaseRevoke", "Alarm"};
  const bool is_same = std::ranges::find(kSame, stats.method) != std::end(kSame);
  if (is_same) {
    return std::string(stats.method);
  }
  if (stats.method == "Compact") {
    return "Compaction";
  }
  return "";
}

}  // namespace

void add_call_load(server::ServiceLoad& load, const Api& api) {
  const auto add_latencies = [&load](const LatencyBySuccess& times) {
    for (const Histogram& histogram : times.histograms) {
      load.add_latencies(histogram);
    }
  };
  add_latencies(api.call_latencies().read_txns);
  for (const MethodStats& stats : api.method_stats()) {
    const std::string_view name = stats.service.substr(stats.service.rfind('.') + 1);
    if (name == "KV" || name == "Lease") {
      add_latencies(stats.requests);
    } else if (name != "Watch" && name != "Auth" && name != "Lock" && name != "Election") {
      continue;
    }
    load.requests += stats.type == "bidi_stream" ? stats.received : stats.started;
    if (stats.type == "unary") {  // streams do not count as errors, because they usually end by cancellation
      load.errors += std::accumulate(stats.handled.begin() + 1, stats.handled.end(), std::uint64_t{0});
    }
  }
}

void add_call_metrics(server::Metrics& metrics, const Api& api, bool is_extensive) {
  constexpr std::string_view kRequests = "etcd_server_request_duration_seconds";
  constexpr std::string_view kRequestsHelp = "Response latency distribution in seconds for each type.";
  for (const MethodStats& stats : api.method_stats()) {
    add_method(metrics, stats, is_extensive);
    if (const std::string type = request_type(stats); !type.empty()) {
      add_times(metrics, kRequests, kRequestsHelp, stats.requests, {{"type", type}});
    }
  }
  const CallLatencies& times = api.call_latencies();
  add_times(metrics, kRequests, kRequestsHelp, times.read_txns, {{"type", "ReadonlyTxn"}});
  add_times(metrics, "etcd_server_range_duration_seconds", "The latency distributions of txn.Range", times.ranges, {});
  metrics.histogram("etcd_mvcc_hash_duration_seconds", "The latency distribution of storage hash operation.",
                    times.hashes, server::kNsPerSecond);
  metrics.histogram("etcd_mvcc_hash_rev_duration_seconds",
                    "The latency distribution of storage hash by revision operation.", times.hashes_at_revision,
                    server::kNsPerSecond);
  metrics.histogram("etcd_disk_backend_snapshot_duration_seconds", "The latency distribution of backend snapshots.",
                    times.backups, server::kNsPerSecond);
  for (const ClientVersions::Row& row : api.client_versions().rows()) {
    for (const auto& [type, count] : {std::pair("unary", row.unary), std::pair("stream", row.stream)}) {
      if (count > 0) {
        metrics.counter("etcd_server_client_requests_total", "The total number of client requests per client version.",
                        count_of(count), {{"type", type}, {"client_api_version", row.version}});
      }
    }
  }
  for (const MethodStats& stats : api.method_stats()) {
    if (stats.method == "MemberPromote") {
      metrics.counter("etcd_server_learner_promote_successes",
                      "The total number of successful learner promotions while this member is leader.",
                      count_of(stats.handled[0]));
    }
  }
}

}  // namespace quorate::etcd
