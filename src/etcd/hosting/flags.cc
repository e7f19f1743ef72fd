#include "etcd/hosting/flags.h"

#include <algorithm>
#include <iterator>
#include <optional>

#include "etcd/hosting/jwt.h"
#include "net/client/tcp_connect.h"

namespace quorate::etcd {
namespace {

server::Flags store_flags(EtcdOptions& options) {
  const auto set_auth_token = [&options](std::string_view /*flag*/, std::string_view value) {
    const Result<AuthTokenOptions> parsed = parse_auth_token(value);
    options.auth_token = value;
    return parsed ? Status() : std::unexpected(parsed.error());
  };
  return {
      server::flag("max-learners", "1", "maximum number of learners; 0 means no limit", options.max_learners),
      server::flag("learner-serves-reads", "false",
                   "while this member is a learner, serve linearizable reads and watches; Quorate only",
                   options.learner_serves_reads),
      server::flag("listen-standby-urls", "",
                   "further client URLs, and the only ones that are open while the cluster is a standby of etcd; "
                   "Quorate only",
                   options.standby_urls),
      server::flag(
          "auto-compaction-mode", "periodic",
          "how to interpret --auto-compaction-retention: `periodic` (by time) or `revision` (by number of revisions)",
          options.auto_compaction_mode),
      server::flag("auto-compaction-retention", "0",
                   "amount of history to retain: a number of hours or a duration such as 30m in `periodic` mode, or a "
                   "number of revisions in `revision` mode; 0 retains all history",
                   options.auto_compaction_retention),
      server::flag(
          "quota-backend-bytes", "0",
          "database size at which the NOSPACE alarm is raised; 0 means 2 GiB, and a negative value disables the quota",
          options.quota_backend_bytes)
          .common(),
      server::flag("max-txn-ops", "128", "maximum number of operations in a transaction", options.max_txn_ops)
          .at_least_one(),
      server::flag("watch-progress-notify-interval", "10m", "interval between progress notifications on an idle watch",
                   options.progress_interval),
      server::Flag{"auth-token", "simple",
                   "authentication token type: `simple`, or JWT options such as "
                   "`jwt,pub-key=FILE,priv-key=FILE,sign-method=RS256,ttl=5m`",
                   set_auth_token},
      server::flag("auth-token-ttl", "300", "time in seconds after which an unused simple token expires",
                   options.auth_token_ttl_s),
      server::flag("bcrypt-cost", "10",
                   "bcrypt cost for hashing passwords, from 4 to 31; each increment doubles login time",
                   options.bcrypt_cost)
          .require([&options] { return options.bcrypt_cost >= 4 && options.bcrypt_cost <= 31; }, "must be 4 to 31"),
      server::flag("enable-grpc-gateway", "true",
                   "enable the gRPC gateway, which serves the API as JSON over HTTP under /v3/", options.json_gateway),
      server::flag("enable-pprof", "false",
                   "serve a page at /debug/pprof that lists alternative tools; Go profiling is not available",
                   options.profile_pages),
      server::flag("ui", "true", "serve a web UI at /ui that shows members, latencies, events and keys; Quorate only",
                   options.has_page),
      server::flag("ui-write", "false",
                   "allow the web UI to modify keys and transfer leadership with the logged-in user's permissions; "
                   "if authentication is disabled, anyone who can reach this node can do so; Quorate only",
                   options.page_writes),
  };
}

server::Flags discovery_flags(DiscoveryOptions& options) {
  return {
      server::flag("discovery-srv", "",
                   "DNS domain whose SRV records are used to bootstrap the cluster, instead of --initial-cluster",
                   options.srv),
      server::flag("discovery-srv-name", "", "suffix for the SRV name to query, as in _etcd-server-NAME._tcp.DOMAIN",
                   options.srv_name),
      server::flag("discovery-token", "", "token that identifies the new cluster to the discovery service",
                   options.token),
      server::flag("discovery-endpoints", "", "comma-separated client endpoints (HOST:PORT) of the discovery service",
                   options.endpoints),
      server::flag("discovery-request-timeout", "5s", "timeout for each request to the discovery service",
                   options.timeout),
  };
}

server::Flags monitoring_flags(EtcdOptions& options) {
  const auto set_metrics = [&options](std::string_view /*flag*/, std::string_view value) {
    options.has_extensive_metrics = value == "extensive";
    return Status();
  };
  const auto set_gates = [&options](std::string_view /*flag*/, std::string_view value) {
    return options.features.parse(value);
  };
  // Returns the setter for a flag from before etcd 3.6 that the feature gate `gate` has replaced.
  const auto set_gate = [&options](std::string_view gate) {
    return [&options, gate](std::string_view flag, std::string_view value) {
      bool is_on = false;
      const Status read = server::read_value(flag, value, is_on);
      options.features.set(gate, is_on);
      return read;
    };
  };
  TracingOptions& tracing = options.tracing;
  return {
      server::Flag{"metrics", "basic",
                   "level of detail for exported metrics; `extensive` adds latency histograms for all gRPC calls",
                   set_metrics}
          .one_of({"basic", "extensive"}, "must be basic or extensive"),
      server::Flag{"feature-gates", "",
                   "comma-separated etcd feature gates to enable or disable, in the form Name=true or Name=false",
                   set_gates},
      server::Flag{"experimental-initial-corrupt-check", "false",
                   "legacy alias for the InitialCorruptCheck feature gate", set_gate("InitialCorruptCheck"),
                   server::FlagType::boolean},
      server::Flag{"experimental-compact-hash-check-enabled", "false",
                   "legacy alias for the CompactHashCheck feature gate", set_gate("CompactHashCheck"),
                   server::FlagType::boolean},
      server::flag("corrupt-check-time", "0s",
                   "how often the leader compares data across all members; a mismatch raises the CORRUPT alarm; 0 "
                   "disables the check",
                   options.corrupt_check_interval),
      server::flag("compact-hash-check-time", "1m",
                   "how often the leader compares data after a compaction; requires the CompactHashCheck feature gate",
                   options.compacted_check_interval),
      server::flag("enable-distributed-tracing", "false",
                   "export a span for each sampled request to an OpenTelemetry collector", tracing.is_on),
      server::flag("distributed-tracing-address", "localhost:4317",
                   "address (HOST:PORT) of the OTLP/gRPC trace collector", tracing.address)
          .require([&tracing] { return client::Endpoint::parse(tracing.address).has_value(); }, "must be HOST:PORT"),
      server::flag("distributed-tracing-service-name", "etcd", "service.name attribute for traces",
                   tracing.service_name),
      server::flag("distributed-tracing-instance-id", "",
                   "service.instance.id attribute for traces; must be unique for each member", tracing.instance_id),
      server::flag("distributed-tracing-sampling-rate", "0",
                   "number of requests to sample per million; a request's traceparent header takes precedence",
                   tracing.samples_per_million)
          .require([&tracing] { return tracing.samples_per_million <= 1'000'000; }, "must be at most 1000000"),
      server::flag("warning-apply-duration", "100ms",
                   "log a warning if serving a read or applying a write takes longer than this", options.warning_apply),
      server::flag("warning-unary-request-duration", "300ms",
                   "log a warning, including the time spent in each stage, if a request takes longer than this",
                   options.warning_unary),
  };
}

server::Flags flags_without_effect() {
  constexpr std::string_view kStoreDecides = "managed automatically by the storage engine";
  constexpr std::string_view kNoOwnClient = "not needed, because a node never connects to its own client port";
  constexpr std::string_view kNoProxy = "the v2 proxy is not supported and has also been removed from etcd";
  constexpr std::string_view kDiscovery = "each discovery request uses a new, short-lived connection";
  constexpr std::string_view kLeases = "leases get checkpoints whenever elections repeat";
  constexpr server::FlagType kBoolean = server::FlagType::boolean;
  constexpr server::FlagType kDuration = server::FlagType::duration;
  const auto flag = [](std::string_view name, std::string_view default_text, std::string_view instead,
                       server::FlagType type = server::FlagType::text) {
    return server::Flag{
        std::string(name), std::string(default_text), std::string(instead), {}, type, server::FlagEffect::no_effect};
  };
  return {
      flag("snapshot-count", "10000", "the log is truncated as soon as the storage engine has persisted its entries"),
      flag("initial-election-tick-advance", "true", "the first election starts soon after a quorum is connected",
           kBoolean),
      flag("logger", "zap", "--log-format selects the format"),
      flag("debug", "false", "--log-level=debug logs more", kBoolean),
      flag("log-package-levels", "", "--log-level applies to the whole log"),
      flag("log-output", "default", "--log-outputs selects the destinations"),
      flag("max-snapshots", "5", "no snapshot files are kept"),
      flag("max-wals", "5", "WAL files are recycled; see --snapshot-catchup-entries"),
      flag("memory-mlock", "false", "memory is not locked; disable swap instead", kBoolean),
      flag("backend-bbolt-freelist-type", "map", kStoreDecides),
      flag("backend-batch-interval", "0s", kStoreDecides, kDuration),
      flag("backend-batch-limit", "0", kStoreDecides),
      flag("bootstrap-defrag-threshold-megabytes", "0", kStoreDecides),
      flag("compaction-batch-limit", "1000", kStoreDecides),
      flag("compaction-sleep-interval", "10ms", kStoreDecides, kDuration),
      flag("socket-reuse-port", "false", "ports are never shared between processes", kBoolean),
      flag("socket-reuse-address", "false", "always enabled", kBoolean),
      flag("raft-read-timeout", "5s",
           "a peer connection is considered down after one --election-timeout without traffic", kDuration),
      flag("raft-write-timeout", "5s",
           "a peer connection is considered down after one --election-timeout without traffic", kDuration),
      flag("downgrade-check-time", "5s", "downgrades are not supported", kDuration),
      flag("unsafe-no-fsync", "false", "the WAL is always synced to disk", kBoolean),
      flag("client-cert-file", "", kNoOwnClient),
      flag("client-key-file", "", kNoOwnClient),
      flag("discovery-fallback", "exit", "the node always exits if discovery fails"),
      flag("discovery-dial-timeout", "2s", kDiscovery, kDuration),
      flag("discovery-keepalive-time", "2s", kDiscovery, kDuration),
      flag("discovery-keepalive-timeout", "6s", kDiscovery, kDuration),
      flag("v2-deprecation", "write-only", "the v2 API is not supported"),
      // etcd 3.7 has removed the following flags, but tools written for older versions still pass them.
      flag("enable-v2", "false", "the v2 API is not supported", kBoolean),
      flag("proxy", "off", kNoProxy),
      flag("proxy-failure-wait", "5000", kNoProxy),
      flag("proxy-refresh-interval", "30000", kNoProxy),
      flag("proxy-dial-timeout", "1000", kNoProxy),
      flag("proxy-write-timeout", "5000", kNoProxy),
      flag("proxy-read-timeout", "0", kNoProxy),
      flag("experimental-enable-lease-checkpoint", "false", kLeases, kBoolean),
      flag("experimental-enable-lease-checkpoint-persist", "false", kLeases, kBoolean),
      flag("experimental-txn-mode-write-with-shared-buffer", "true", "writes never block reads", kBoolean),
      flag("experimental-stop-grpc-service-on-defrag", "false",
           "the node continues to serve requests during defragmentation", kBoolean),
      flag("experimental-wait-cluster-ready-timeout", "5s", "requests wait until this member has caught up", kDuration),
  };
}

server::Flags refused_flags() {
  constexpr std::string_view kOldDiscovery =
      "v2 discovery has been removed from etcd; use --discovery-token and --discovery-endpoints, or --discovery-srv";
  constexpr std::string_view kSecureDiscovery =
      "TLS and authentication are not supported for discovery; use a discovery service that requires neither, or use "
      "--initial-cluster";
  const auto flag = [](std::string_view name, std::string_view default_text, std::string_view reason,
                       server::FlagType type = server::FlagType::text) {
    return server::Flag{std::string(name),          std::string(default_text), std::string(reason), {}, type,
                        server::FlagEffect::refused};
  };
  server::Flags flags;
  for (const std::string_view name : {"discovery", "discovery-proxy"}) {
    flags.push_back(flag(name, "", kOldDiscovery));
  }
  for (const std::string_view name :
       {"discovery-cert", "discovery-key", "discovery-cacert", "discovery-user", "discovery-password"}) {
    flags.push_back(flag(name, "", kSecureDiscovery));
  }
  flags.push_back(flag("discovery-insecure-transport", "true", kSecureDiscovery, server::FlagType::boolean));
  flags.push_back(flag("discovery-insecure-skip-tls-verify", "false", kSecureDiscovery, server::FlagType::boolean));
  return flags;
}

}  // namespace

/// etcd's rule: in periodic mode, a number without a unit means hours.
Result<AutoCompactionConfig> EtcdOptions::auto_compaction() const {
  constexpr std::string_view kRetention = "auto-compaction-retention";
  constexpr std::int64_t kMaxHours = 24L * 365 * 100;
  const std::string& value = auto_compaction_retention;
  const std::optional<std::uint64_t> number = server::parse_whole_number(value);
  const auto count = number && *number <= INT64_MAX ? std::optional(static_cast<std::int64_t>(*number)) : std::nullopt;
  if (auto_compaction_mode == "revision") {
    return count
               ? Result<AutoCompactionConfig>({.revisions = *count})
               : server::bad_value(kRetention, value, "with --auto-compaction-mode=revision it must be a whole number");
  }
  if (auto_compaction_mode != "periodic") {
    return server::bad_value("auto-compaction-mode", auto_compaction_mode, "must be periodic or revision");
  }
  if (count && *count <= kMaxHours) {
    return AutoCompactionConfig{.period = std::chrono::hours(*count)};
  }
  const auto period = server::parse_duration(value);
  return period ? Result<AutoCompactionConfig>({.period = *period})
                : server::bad_value(kRetention, value, "must be hours, or a duration such as 30m or 1h30m");
}

server::Flags etcd_flags(EtcdOptions& options) {
  server::Flags all;
  for (server::Flags part : {store_flags(options), discovery_flags(options.discovery), monitoring_flags(options),
                             flags_without_effect(), refused_flags()}) {
    std::ranges::move(part, std::back_inserter(all));
  }
  return all;
}

}  // namespace quorate::etcd
