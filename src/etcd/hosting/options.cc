#include "etcd/hosting/options.h"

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
      server::flag("max-learners", "1", "maximum number of learners; 0: no limit", options.max_learners),
      server::flag("auto-compaction-mode", "periodic",
                   "`periodic` or `revision`: what --auto-compaction-retention counts", options.auto_compaction_mode),
      server::flag(
          "auto-compaction-retention", "0",
          "history to retain: hours, or a duration such as 30m; in `revision` mode, a number of revisions; 0: all",
          options.auto_compaction_retention),
      server::flag("quota-backend-bytes", "0",
                   "database size that raises the NOSPACE alarm; 0: 2 GiB, negative: no limit",
                   options.quota_backend_bytes)
          .common(),
      server::flag("max-txn-ops", "128", "maximum number of operations in a transaction", options.max_txn_ops)
          .at_least_one(),
      server::flag("watch-progress-notify-interval", "10m", "interval between progress notifications on an idle watch",
                   options.progress_interval),
      server::Flag{"auth-token", "simple",
                   "type of the tokens that clients get when they log in: `simple`, or signed tokens with "
                   "`jwt,pub-key=FILE,priv-key=FILE,sign-method=RS256,ttl=5m`",
                   set_auth_token},
      server::flag("auth-token-ttl", "300", "seconds until an unused simple token expires", options.auth_token_ttl_s),
      server::flag("bcrypt-cost", "10",
                   "bcrypt cost of password hashes, 4 to 31; each step doubles the time of a login",
                   options.bcrypt_cost)
          .require([&options] { return options.bcrypt_cost >= 4 && options.bcrypt_cost <= 31; }, "must be 4 to 31"),
      server::flag("enable-grpc-gateway", "true", "also serves every gRPC method as JSON over HTTP, under /v3/",
                   options.json_gateway),
      server::flag("enable-pprof", "false", "there are no Go profiles; /debug/pprof explains what to use instead",
                   options.profile_pages),
      server::flag("ui", "true",
                   "serves the web UI at /ui, which shows members, latencies, events and keys; Quorate's own flag",
                   options.has_page),
      server::flag("ui-write", "false",
                   "lets the web UI change keys and transfer leadership, with the permissions of the logged-in user. "
                   "Without authentication, anyone who can reach this node can do this. Quorate's own flag",
                   options.page_writes),
  };
}

server::Flags discovery_flags(DiscoveryOptions& options) {
  return {
      server::flag("discovery-srv", "", "the DNS domain whose SRV records list all members; replaces --initial-cluster",
                   options.srv),
      server::flag("discovery-srv-name", "",
                   "queries _etcd-server-NAME._tcp.DOMAIN instead of _etcd-server._tcp.DOMAIN", options.srv_name),
      server::flag("discovery-token", "",
                   "the name under which the members of a new cluster register with the discovery service",
                   options.token),
      server::flag("discovery-endpoints", "", "client addresses of the discovery service, HOST:PORT",
                   options.endpoints),
      server::flag("discovery-request-timeout", "5s", "timeout of each request to the discovery service",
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
  // Handles the standalone flag that enabled a feature gate before etcd 3.6.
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
      server::Flag{"metrics", "basic", "`extensive`: adds latency histograms for all gRPC calls", set_metrics}.one_of(
          {"basic", "extensive"}, "must be basic or extensive"),
      server::Flag{"feature-gates", "", "etcd features to enable or disable: Name=true,Name=false", set_gates},
      server::Flag{"experimental-initial-corrupt-check", "false",
                   "the older name of the feature gate InitialCorruptCheck", set_gate("InitialCorruptCheck"),
                   server::FlagType::boolean},
      server::Flag{"experimental-compact-hash-check-enabled", "false",
                   "the older name of the feature gate CompactHashCheck", set_gate("CompactHashCheck"),
                   server::FlagType::boolean},
      server::flag("corrupt-check-time", "0s",
                   "how often the leader compares all members' data; a mismatch raises the CORRUPT alarm; 0: never",
                   options.corrupt_check_interval),
      server::flag(
          "compact-hash-check-time", "1m",
          "how often the leader compares hashes at the compacted revision, with the CompactHashCheck feature gate",
          options.compacted_check_interval),
      server::flag("enable-distributed-tracing", "false",
                   "send a span of each sampled call to an OpenTelemetry collector", tracing.is_on),
      server::flag("distributed-tracing-address", "localhost:4317",
                   "HOST:PORT of the collector, which receives the spans over OTLP/gRPC", tracing.address)
          .require([&tracing] { return client::Endpoint::parse(tracing.address).has_value(); }, "must be HOST:PORT"),
      server::flag("distributed-tracing-service-name", "etcd", "the attribute service.name of the traces",
                   tracing.service_name),
      server::flag("distributed-tracing-instance-id", "", "the attribute service.instance.id, different on each member",
                   tracing.instance_id),
      server::flag("distributed-tracing-sampling-rate", "0",
                   "calls sampled per million; a call's traceparent header takes precedence",
                   tracing.samples_per_million)
          .require([&tracing] { return tracing.samples_per_million <= 1'000'000; }, "must be at most 1000000"),
      server::Flag{"logger", "zap", "the only logger; it writes zap's format", {}}.one_of({"zap"}, "must be zap"),
      server::flag("warning-apply-duration", "100ms", "logs reads, and applies of writes, that take longer than this",
                   options.warning_apply),
      server::flag("warning-unary-request-duration", "300ms",
                   "logs requests that take longer than this, with the time spent in each stage",
                   options.warning_unary),
  };
}

server::Flags flags_without_effect() {
  constexpr std::string_view kStoreDecides = "the record store decides this itself";
  constexpr std::string_view kNoOwnClient = "a node does not connect to its own client port";
  constexpr std::string_view kNoProxy = "there is no v2 proxy; etcd removed it too";
  constexpr std::string_view kDiscovery = "the discovery service gets short calls, each on a new connection";
  constexpr std::string_view kLeases = "a new leader resets each lease to its full TTL";
  constexpr server::FlagType kBoolean = server::FlagType::boolean;
  constexpr server::FlagType kDuration = server::FlagType::duration;
  const auto flag = [](std::string_view name, std::string_view default_text, std::string_view instead,
                       server::FlagType type = server::FlagType::text) {
    return server::Flag{
        std::string(name), std::string(default_text), std::string(instead), {}, type, server::FlagEffect::no_effect};
  };
  return {
      flag("snapshot-count", "10000", "the log is truncated as soon as the record store has its entries on disk"),
      flag("initial-election-tick-advance", "true", "a first election waits one --election-timeout", kBoolean),
      flag("max-snapshots", "5", "no snapshot files are kept"),
      flag("max-wals", "5", "the log's files are reused; see --snapshot-catchup-entries"),
      flag("memory-mlock", "false", "memory is not locked; disable swapping", kBoolean),
      flag("backend-bbolt-freelist-type", "map", kStoreDecides),
      flag("backend-batch-interval", "0s", kStoreDecides, kDuration),
      flag("backend-batch-limit", "0", kStoreDecides),
      flag("bootstrap-defrag-threshold-megabytes", "0", kStoreDecides),
      flag("compaction-batch-limit", "1000", kStoreDecides),
      flag("compaction-sleep-interval", "10ms", kStoreDecides, kDuration),
      flag("socket-reuse-port", "false", "a port belongs to one process", kBoolean),
      flag("socket-reuse-address", "false", "always on", kBoolean),
      flag("raft-read-timeout", "5s", "a link is down after one --election-timeout of silence", kDuration),
      flag("raft-write-timeout", "5s", "a link is down after one --election-timeout of silence", kDuration),
      flag("downgrade-check-time", "5s", "there are no downgrades", kDuration),
      flag("unsafe-no-fsync", "false", "the log is always synced", kBoolean),
      flag("client-cert-file", "", kNoOwnClient),
      flag("client-key-file", "", kNoOwnClient),
      flag("discovery-fallback", "exit", "a node does not start if discovery fails"),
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
      flag("experimental-txn-mode-write-with-shared-buffer", "true", "reads never wait for writes", kBoolean),
      flag("experimental-stop-grpc-service-on-defrag", "false", "Defragment does not stop the node", kBoolean),
      flag("experimental-wait-cluster-ready-timeout", "5s", "requests wait until this member has caught up", kDuration),
  };
}

server::Flags refused_flags() {
  constexpr std::string_view kOldDiscovery =
      "etcd has removed its v2 discovery; use --discovery-token and --discovery-endpoints, or --discovery-srv";
  constexpr std::string_view kSecureDiscovery =
      "the discovery service is accessed without TLS or a password; use one that allows this, or --initial-cluster";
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
  flags.push_back(flag("groups", "1",
                       "multiple key-value stores are no longer supported; export them with Quorate 0.2: "
                       "docs/operating/upgrades.md#migrating-from-multiple-stores"));
  return flags;
}

}  // namespace

/// etcd's rule: in periodic mode, a number without a unit means hours.
Result<AutoCompactionConfig> EtcdOptions::auto_compaction() const {
  constexpr std::string_view kRetention = "auto-compaction-retention";
  constexpr std::int64_t kMaxHours = 24L * 365 * 100;
  const std::string& value = auto_compaction_retention;
  const std::optional<std::int64_t> count =
      server::is_whole_number(value) ? parse_number<std::int64_t>(value) : std::nullopt;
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
