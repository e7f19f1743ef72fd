#pragma once
// The effective configuration of one node, after command line, environment and configuration file were combined. Names,
// meanings and defaults are etcd's where etcd has the flag.

#include <chrono>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "base/result.h"
#include "base/version.h"
#include "etcd/service/auto_compaction.h"
#include "net/tls/settings.h"
#include "server/config/feature_gates.h"
#include "server/logging/log_outputs.h"
#include "server/operator_page.h"
#include "zookeeper/config/settings.h"

namespace quorate::server {

/// A parsed URL: "http://host:port", "https://host:port", "unix://path" or "unixs://path" (with TLS).
struct Url {
  std::string scheme;
  std::string host;  ///< the path of a unix socket
  std::uint16_t port = 0;

  [[nodiscard]] std::string address() const;  ///< "host:port", IPv6 hosts in brackets; "unix:path"
  [[nodiscard]] std::string text() const;     ///< the whole URL
  /// address(), after env::kTlsPrefix if the URL needs TLS.
  [[nodiscard]] std::string transport_address() const;
  [[nodiscard]] bool is_unix() const { return scheme == "unix" || scheme == "unixs"; }
  [[nodiscard]] bool is_secure() const { return scheme == "https" || scheme == "unixs"; }
  [[nodiscard]] bool is_loopback() const;  ///< reachable only from this machine
  [[nodiscard]] bool is_wildcard() const;  ///< all addresses of a machine: to listen on, not to connect to
};

/// Accepts http and https URLs with host and port but no path, and unix sockets.
[[nodiscard]] Result<Url> parse_url(std::string_view flag, std::string_view text);
/// Duplicate URLs are removed.
[[nodiscard]] Result<std::vector<Url>> parse_urls(std::string_view flag, std::string_view comma_separated);

/// Comma-separated, as in flags.
[[nodiscard]] std::string join(const std::vector<Url>& urls);

/// One member of --initial-cluster.
struct InitialMember {
  std::string name;
  std::vector<Url> peer_urls;
  bool votes = true;  ///< false: an observer of zoo.cfg
  std::uint64_t weight_group = 0;
  std::uint32_t weight = 0;  ///< for ZooKeeper's tree, as zoo.cfg has it; 0: majorities decide there
};

enum class LogFormat : std::uint8_t { automatic, console, json };

struct ServeOptions {
  std::string name = "default";
  std::string data_dir;  ///< empty: "<name><data_suffix>"
  std::string data_suffix = ".quorate";
  std::string wal_dir;  ///< of the write-ahead log; empty: where it is, or in the data directory
  std::vector<Url> listen_peer_urls;
  std::vector<Url> listen_client_urls;
  std::vector<Url> listen_client_http_urls;
  std::vector<Url> listen_metrics_urls;
  std::vector<Url> advertise_peer_urls;
  std::vector<Url> advertise_client_urls;
  std::vector<InitialMember> initial_cluster;
  std::string initial_cluster_token = "etcd-cluster";
  std::string initial_cluster_state = "new";
  bool force_new_cluster = false;  ///< this member goes on alone with its data
  std::string discovery_srv;       ///< see server/members/discovery.h
  std::string discovery_srv_name;
  std::string discovery_token;
  std::vector<std::string> discovery_endpoints;
  std::chrono::nanoseconds discovery_timeout = std::chrono::seconds(5);
  std::uint32_t max_learners = 1;  ///< the limit of etcd's MemberAdd
  bool strict_reconfiguration = true;
  std::uint32_t heartbeat_ms = 100;
  std::uint32_t election_ms = 1000;
  bool pre_vote = true;
  std::string auto_compaction_mode = "periodic";
  std::string auto_compaction_retention = "0";
  service::AutoCompactionConfig auto_compaction;  ///< made from the two flags above when the options are completed
  std::int64_t quota_backend_bytes = 0;           ///< 0: 2 GiB; negative: none
  std::uint32_t max_txn_ops = 128;
  std::uint32_t max_inflight_appends = 64;
  std::uint32_t max_entries_per_append = 1024;
  std::uint64_t snapshot_catchup_entries = 250'000;  ///< of each group's log kept for members that are away
  std::chrono::nanoseconds scrub_interval = std::chrono::hours(24);  ///< 0: never
  std::uint64_t snapshot_bytes_per_second = 0;  ///< of all snapshots that the node sends; 0: no limit
  std::uint64_t log_segment_bytes = 64U << 20;
  std::uint32_t max_request_bytes = 1'572'864;
  std::uint32_t max_concurrent_streams = 65'536;
  std::chrono::nanoseconds keepalive_min_time = std::chrono::seconds(5);
  std::chrono::nanoseconds keepalive_interval = std::chrono::hours(2);  ///< 0: never
  std::chrono::nanoseconds keepalive_timeout = std::chrono::seconds(20);
  std::chrono::nanoseconds progress_interval = std::chrono::minutes(10);
  std::string auth_token = "simple";
  std::uint32_t auth_token_ttl_s = 300;
  std::uint32_t bcrypt_cost = 10;
  tls::Settings client_tls;                              ///< of the client port
  tls::Settings peer_tls{.check_client_address = true};  ///< of the links between members
  bool client_auto_tls = false;
  bool peer_auto_tls = false;
  std::uint32_t self_signed_years = 1;
  bool has_extensive_metrics = false;  ///< also the times of all gRPC calls
  FeatureGates features;
  std::chrono::nanoseconds corrupt_check_interval{};                            ///< 0: never
  std::chrono::nanoseconds compacted_check_interval = std::chrono::minutes(1);  ///< if the feature is on
  bool json_gateway = true;
  std::vector<std::string> host_whitelist = {"*"};  ///< see BrowserAccess
  std::vector<std::string> cors;
  bool has_page = true;      ///< --ui
  bool page_writes = false;  ///< --ui-write
  PageMaker make_page;       ///< empty: the program has none
  bool profile_pages = false;
  bool has_tracing = false;  ///< see OtlpTraces
  std::string tracing_address = "localhost:4317";
  std::string tracing_service_name = "etcd";
  std::string tracing_instance_id;
  std::uint32_t tracing_samples_per_million = 0;  ///< of calls whose client does not decide
  std::string log_level = "info";
  LogFormat log_format = LogFormat::automatic;
  std::vector<std::string> log_outputs = {"default"};
  bool rotates_log = false;
  LogRotation log_rotation;
  std::chrono::nanoseconds warning_apply = std::chrono::milliseconds(100);  ///< see SlowLimits
  std::chrono::nanoseconds warning_unary = std::chrono::milliseconds(300);
  std::string consensus;                        ///< empty: that of the data directory, or the default
  std::optional<std::uint32_t> phase_1_quorum;  ///< 0: a majority; not set: that of the existing cluster, or a majority
  std::optional<std::uint32_t> phase_2_quorum;
  std::string engine = "rocksdb";  ///< or "memory", where only the log is durable; for tests
  std::uint32_t groups = 1;
  std::optional<Url> zookeeper_listen;         ///< only its host and port; not set: no such service
  std::optional<Url> zookeeper_secure_listen;  ///< the same with TLS
  tls::Settings zookeeper_tls;                 ///< of that port; without a certificate: client_tls
  std::optional<Url> zookeeper_admin_listen;   ///< of ZooKeeper's admin server
  std::string zookeeper_consensus;             ///< empty: that of the existing tree, or the default
  std::vector<std::string> zookeeper_words = {"srvr"};
  std::uint32_t zookeeper_connections_per_address = 60;  ///< 0: no limit
  bool zookeeper_linearizable_reads = false;
  std::string zookeeper_logins;  ///< the path of a JAAS file with users; empty: no SASL
  std::string zookeeper_config;  ///< the path of zoo.cfg; was read before all flags
  ZookeeperSettings zookeeper;
  Version run_as_version = kNewestVersion;             ///< an older one only in tests of upgrades
  std::map<std::string, std::vector<Url>> extra_urls;  ///< by the name of an extra service: --NAME-url

  /// The effective quota; 0 for none.
  [[nodiscard]] std::uint64_t quota_bytes() const {
    return quota_backend_bytes == 0  ? 2ULL << 30
           : quota_backend_bytes < 0 ? 0
                                     : static_cast<std::uint64_t>(quota_backend_bytes);
  }
  /// etcd's minimum TTL of a lease: the time that replacing a leader may take, in whole seconds.
  [[nodiscard]] std::int64_t min_lease_ttl() const {
    const std::int64_t election_ticks = election_ms / heartbeat_ms;
    return (3 * election_ticks / 2 * heartbeat_ms + 999) / 1000;
  }
};

[[nodiscard]] inline bool serves_zookeeper(const ServeOptions& options) {
  return options.zookeeper_listen || options.zookeeper_secure_listen;
}

/// Fills in the values that depend on other flags, and checks that flags agree (name in initial-cluster, election >= 5
/// x heartbeat, ...). An error names the flag, the value and what to do. ErrorCode::not_found: a host name does not
/// resolve; try again later.
[[nodiscard]] Status complete_options(ServeOptions& options);

}  // namespace quorate::server
