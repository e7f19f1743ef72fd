#pragma once
// The options common to all servers, grouped so that a function takes only the group that it needs. Products have their
// own options. Where etcd has the same flag, the name, meaning and default match etcd's.

#include <chrono>
#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <vector>

#include "base/cost_meter.h"
#include "base/ids.h"
#include "base/result.h"
#include "base/version.h"
#include "net/tls/settings.h"
#include "server/config/log_options.h"
#include "server/config/url.h"

namespace quorate::server {

class SettingsSource;

/// The peer URL of a member that advertises none.
inline constexpr std::string_view kDefaultPeerUrl = "http://localhost:2380";

/// The entries that --skip-entry names.
struct EntrySkip {
  ClusterId cluster;
  GroupId group;
  LogIndex first;
  LogIndex last;
};

/// One member of --initial-cluster.
struct InitialMember {
  std::string name;
  std::vector<Url> peer_urls;
  bool votes = true;
  std::uint64_t weight_group = 0;
  std::uint32_t weight = 0;  ///< for groups with weighted quorums; 0: those groups use majorities too
};

/// A file that lists the servers, such as zoo.cfg. Listed servers bootstrap, join and replace members automatically.
struct ServerFile {
  /// Returns the servers currently in the file, or nullopt if it is unreadable.
  std::function<std::optional<std::vector<InitialMember>>()> read;
  bool clients_change_members = false;  ///< clients may reconfigure the cluster, so the file may be out of date
  bool is_authoritative = false;        ///< the file is a --members-file; see cluster/discovery/server_list.h
  /// The file tells this member to force a new cluster from its data, if this is its cluster::recovery_id_of(). 0: it
  /// does not.
  std::uint64_t recovery_id = 0;
};

/// The identity of this member and the location of its data.
struct MemberOptions {
  std::string name = "default";
  std::string data_dir;
  std::string other_default_dir;  ///< set if `data_dir` is a default; see members/other_data.h
  std::string ignored_data_dir;   ///< of a flag or variable that the configuration file overrides
  std::string replaced_data_dir;  ///< no cluster is founded while this directory has files
  std::string wal_dir;            ///< the WAL directory; empty: the WAL's current location, or else the data directory
  std::vector<Url> advertise_peer_urls;
  std::vector<InitialMember> initial_cluster;
  std::string initial_cluster_token = "etcd-cluster";
  std::string initial_cluster_state = "new";
  /// --join: client addresses of a running cluster. The node learns the membership from that cluster.
  std::vector<std::string> join;
  /// NAME:PASSWORD for --join, from a product's settings; see service::OperatorRights.
  std::string operator_login{};
  bool force_new_cluster = false;    ///< start a single-member cluster from this member's data
  bool force_new_peer_urls = false;  ///< the members have moved to the URLs of `initial_cluster`
  std::optional<EntrySkip> skip_entry{};
  std::string consensus;  ///< the protocol; empty: that of the data directory, or the default
  /// The quorum size of each phase; 0 means a majority. Unset: the stored size, or a majority in a new cluster.
  std::optional<std::uint32_t> phase_1_quorum;
  std::optional<std::uint32_t> phase_2_quorum;
  std::string members_file;
  std::optional<ServerFile> server_file;  ///< set if `initial_cluster` was read from a file
  bool has_restored_data = false;         ///< the data directory contains a backup that a product will restore

  /// False with a zoo.cfg, where neither etcd nor its tools ever see the data directory.
  [[nodiscard]] bool may_replace_etcd() const { return !server_file || server_file->is_authoritative; }
};

struct TlsOptions {
  tls::Settings settings;
  bool is_automatic = false;  ///< generate a self-signed certificate if none is configured
  std::uint32_t self_signed_years = 1;

  [[nodiscard]] bool can_listen() const { return is_automatic || settings.has_certificate(); }
};

/// Options of the peer port.
struct PeerOptions {
  std::vector<Url> listen_urls;
  TlsOptions tls{.settings = {.check_client_address = true}};
  tls::PlainAddresses plain_addresses;  ///< whether addresses without a scheme use TLS
};

/// Options of the client ports.
struct ClientOptions {
  std::vector<Url> listen_urls;
  std::vector<Url> http_urls;
  std::vector<Url> metrics_urls;
  std::vector<Url> advertise_urls;
  bool skips_long_sockets = false;    ///< skip unix sockets whose path is too long, with a warning
  std::optional<Url> private_socket;  ///< only this process's user may connect to it, whatever the umask is
  TlsOptions tls;
  std::optional<std::uint32_t> threads;  ///< the client threads of each API; none: by the number of usable cores
  std::uint32_t max_request_bytes = 1'572'864;
  /// complete_options() replaces 0 with the memory that clients always have, and sets `uses_free_memory`.
  std::uint64_t max_memory_bytes = 0;
  bool uses_free_memory = false;
  Cost command_budget{.work = kDefaultCommandBudget.work};  ///< complete_options() sets its bytes, if they are 0
  std::uint32_t max_concurrent_streams = 65'536;
  std::chrono::nanoseconds keepalive_min_time = std::chrono::seconds(5);
  std::chrono::nanoseconds keepalive_interval = std::chrono::hours(2);  ///< 0: never
  std::chrono::nanoseconds keepalive_timeout = std::chrono::seconds(20);
  std::vector<std::string> host_whitelist = {"*"};  ///< see BrowserAccess
  std::vector<std::string> cors;
};

/// Timing and limits of the protocols, the log and the record store.
struct ReplicationOptions {
  std::uint32_t heartbeat_ms = 100;
  std::uint32_t election_ms = 1000;
  /// True if the operator has set `election_ms`. If not, and pre-vote is on, a silent leader may be suspected before
  /// `election_ms` has passed.
  bool is_election_timeout_given = false;
  bool pre_vote = true;
  bool strict_reconfiguration = true;
  std::uint32_t max_inflight_appends = 64;
  std::uint32_t max_entries_per_append = 1024;
  std::uint64_t snapshot_catchup_entries = 1'000'000;  ///< log entries that each group retains for absent members
  std::chrono::nanoseconds log_retention = std::chrono::hours(3);     ///< see group::HostConfig
  std::uint64_t log_catch_up_bytes = 2ULL << 30;                      ///< see group::HostConfig
  std::chrono::nanoseconds scrub_interval = std::chrono::hours(24);   ///< time between checksum scans; 0: never
  std::chrono::nanoseconds compare_interval = std::chrono::hours(6);  ///< between comparisons of replicas; 0: never
  std::uint64_t snapshot_bytes_per_second = 0;  ///< total rate limit for outgoing snapshots; 0: by load
  std::uint64_t log_segment_bytes = 64U << 20;
  std::optional<std::uint64_t> disk_reserve_bytes;  ///< see group::HostConfig
  std::uint32_t leader_priority = 1;
  bool uses_detours = true;
  std::string engine = "rocksdb";  ///< or "memory", where only the log is durable; for tests
  /// Tunes the engine for many writes in random key order. Set by a server::Product, not by a flag.
  bool has_scattered_writes = false;
  Version max_cluster_version = 0;  ///< see service::ServiceConfig
};

struct LogOptions {
  std::string level = "info";
  LogFormat format = LogFormat::automatic;
  std::vector<std::string> outputs = {"default"};
  bool rotates = false;
  LogRotation rotation;
  AuditLogOptions audit;
};

/// All option groups. Only the code that reads the configuration and starts the server takes the whole struct.
struct ServerOptions {
  MemberOptions member;
  PeerOptions peers;
  ClientOptions clients;
  ReplicationOptions replication;
  LogOptions log;
  std::uint64_t memory_limit_bytes = 0;    ///< complete_options() replaces 0 with the cgroup's limit, if there is one
  std::string host_label;                  ///< see node::NodeOptions
  bool is_dry_run = false;                 ///< --check: nothing may be changed, on this machine or on another
  const SettingsSource* source = nullptr;  ///< where these options came from; null with --check
  std::function<std::string()> shareable_settings;  ///< see settings_report.h. Call it on the loop; may be null
  std::string commit = "unknown";                   ///< of the program's sources
};

/// These functions fill in values that depend on other flags, and check that the flags are consistent. An error names
/// the flag, the value and the remedy. ErrorCode::not_found: a host name does not resolve; retry later.
[[nodiscard]] Status complete_options(MemberOptions& member);
[[nodiscard]] Status complete_options(ServerOptions& options);

}  // namespace quorate::server
