#include "server/config/server_flags.h"

#include <algorithm>
#include <iterator>
#include <optional>
#include <utility>

#include "base/release.h"
#include "consensus/protocols/protocols.h"
#include "net/tls/credentials.h"

namespace quorate::server {
namespace {

Status read_entry_skip(std::string_view value, std::optional<EntrySkip>& skip) {
  const auto number = [](std::string_view text, int base = 10) { return parse_number(text, base).value_or(0); };
  if (const std::vector<std::string_view> parts = split(value, '/'); parts.size() == 3) {
    const std::size_t dash = parts[2].find('-');  // without it, both indexes are the whole part
    skip = {ClusterId(number(parts[0], 16)), GroupId(number(parts[1])), LogIndex(number(parts[2].substr(0, dash))),
            LogIndex(number(parts[2].substr(dash + 1)))};
    const bool is_complete = !skip->cluster.is_none() && !skip->group.is_none() && !skip->first.is_none();
    if (is_complete && skip->first <= skip->last) {
      return {};
    }
  }
  return value.empty() ? Status() : fail(ErrorCode::invalid, "--skip-entry: expected CLUSTER/GROUP/INDEX[-LAST]");
}

Flag::Setter set_quorum_size(std::optional<std::uint32_t>& size) {
  return [&size](std::string_view flag, std::string_view value) {
    return read_value(flag, value, size.emplace())
               ? Status()
               : bad_value(flag, value, "must be a number of members, or 0 for a majority");
  };
}

/// Strips the scheme's default port from each origin, because browsers omit it.
Flag::Setter set_cors(std::vector<std::string>& origins) {
  return [&origins](std::string_view flag, std::string_view value) -> Status {
    QUORATE_TRY(read_value(flag, value, origins));
    for (std::string& origin : origins) {
      origin = lower_case(origin);
      const bool is_http = origin.starts_with("http://");
      const std::string_view address = env::without_scheme(origin);
      const bool has_other_scheme = !is_http && !origin.starts_with("https://");
      const bool is_malformed = has_other_scheme || address.empty() || address.contains('/');
      if (origin != "*" && is_malformed) {
        return bad_value(flag, value, "must be * or origins such as https://ui.example.com, separated by commas");
      }
      if (const std::string_view port = is_http ? ":80" : ":443"; origin.ends_with(port)) {
        origin.resize(origin.size() - port.size());
      }
    }
    return {};
  };
}

Flag::Setter set_endpoints(std::vector<std::string>& endpoints) {
  return [&endpoints](std::string_view flag, std::string_view value) -> Status {
    QUORATE_TRY(read_value(flag, value, endpoints));
    for (std::string& endpoint : endpoints) {
      const std::string scheme = lower_case(env::scheme_of(endpoint));
      endpoint.replace(0, scheme.size(), scheme);
    }
    return {};
  };
}

Flag::Setter set_thread_count(std::optional<std::uint32_t>& count) {
  return [&count](std::string_view flag, std::string_view value) {
    constexpr std::uint32_t kMaxThreads = 64;
    count.reset();
    return value == "auto" || (read_value(flag, value, count.emplace()) && *count <= kMaxThreads)
               ? Status()
               : bad_value(flag, value, "must be auto, or a number from 0 to " + std::to_string(kMaxThreads));
  };
}

Flags port_flags(ClientOptions& clients, PeerOptions& peers) {
  return {
      flag("listen-client-urls", "http://localhost:2379",
           "URLs to listen on for client traffic: http://HOST:PORT, https://HOST:PORT or unix://PATH",
           clients.listen_urls)
          .common(),
      flag("listen-client-http-urls", "", "additional client URLs; all client URLs serve both gRPC and HTTP",
           clients.http_urls),
      flag("advertise-client-urls", "http://localhost:2379",
           "client URLs to advertise; clients must be able to reach them", clients.advertise_urls)
          .common(),
      flag("listen-peer-urls", "http://localhost:2380",
           "URLs to listen on for peer traffic; port 0 selects a free port", peers.listen_urls)
          .common(),
      flag("listen-metrics-urls", "", "additional URLs that serve only /metrics, /health, /livez and /readyz",
           clients.metrics_urls),
      {"client-threads", "auto",
       "threads for the sockets, TLS and HTTP/2 of each client API; auto: none below 4 usable cores, and at most 4",
       set_thread_count(clients.threads)},
      flag("max-request-bytes", "1572864", "maximum size of a write request, in bytes", clients.max_request_bytes)
          .at_least_one(),
      flag("max-client-memory-bytes", "the free part of the memory limit",
           "maximum total memory for client requests and unread responses on this node", clients.max_memory_bytes)
          .at_least_one(),
      flag("max-command-work", "33554432",
           "maximum work of one etcd or ZooKeeper write, in keys visited; the leader's value applies; Quorate only",
           clients.command_budget.work)
          .at_least_one(),
      flag("max-command-bytes", "an eighth of the memory limit, at most 256 MiB",
           "maximum stored data that one write may copy; the leader's value applies; Quorate only",
           clients.command_budget.bytes)
          .at_least_one(),
      flag("max-concurrent-streams", "65536", "maximum number of concurrent HTTP/2 streams per client connection",
           clients.max_concurrent_streams),
      flag("grpc-keepalive-min-time", "5s", "minimum interval between a client's keepalive pings",
           clients.keepalive_min_time),
      flag("grpc-keepalive-interval", "2h", "idle time after which the server pings a client; 0 disables pings",
           clients.keepalive_interval),
      flag("grpc-keepalive-timeout", "20s", "time to wait for a ping response before closing the connection",
           clients.keepalive_timeout),
      flag("host-whitelist", "*",
           "comma-separated host names accepted in the Host header of non-TLS HTTP requests; protects against DNS "
           "rebinding",
           clients.host_whitelist)
          .critical(),
      Flag{"cors", "", "comma-separated origins allowed by CORS, such as https://ui.example.com; `*` allows any origin",
           set_cors(clients.cors)},
  };
}

Flags tls_flags(TlsOptions& clients, TlsOptions& peers) {
  tls::Settings& client = clients.settings;
  tls::Settings& peer = peers.settings;
  const auto skip_address = [&peer](std::string_view flag, std::string_view value) {
    const Status read = read_value(flag, value, peer.check_client_address);
    peer.check_client_address = !peer.check_client_address;
    return read;
  };
  // As in etcd, the following flags apply to both the client and the peer port.
  const auto set_ciphers = [&client, &peer](std::string_view flag, std::string_view value) -> Status {
    QUORATE_TRY(read_value(flag, value, client.cipher_suites));
    peer.cipher_suites = client.cipher_suites;
    const Result<std::string> known = tls::cipher_list_of(client.cipher_suites);
    return known ? Status() : bad_value(flag, value, known.error().text);
  };
  const auto set_version = [](std::string& of_clients, std::string& of_peers) {
    return [&of_clients, &of_peers](std::string_view flag, std::string_view value) {
      of_clients = of_peers = value;
      return value == "TLS1.2" || value == "TLS1.3" ? Status() : bad_value(flag, value, "must be TLS1.2 or TLS1.3");
    };
  };
  Flags flags = {
      flag("cert-file", "", "TLS certificate for https client URLs (PEM); reloaded automatically when the file changes",
           client.cert_file),
      flag("key-file", "", "private key for --cert-file", client.key_file),
      flag("trusted-ca-file", "", "CA bundle for verifying clients; if set, clients must present a certificate",
           client.trusted_ca_file),
      flag("client-cert-auth", "false", "require client certificates; the common name (CN) is used as the user name",
           client.client_cert_auth),
      flag("client-crl-file", "", "certificate revocation list for clients (PEM or DER)", client.crl_file),
      flag("client-cert-allowed-hostname", "",
           "allowed host names or IP addresses; client certificates must contain at least one",
           client.allowed_hostnames),
      flag("client-cert-allowed-cn", "",
           "comma-separated common names allowed in client certificates; etcd supports this only as allowed-cn in its "
           "configuration file",
           client.allowed_cns),
      flag("auto-tls", "false", "generate a self-signed certificate for https client URLs if none is set",
           clients.is_automatic),
      flag("peer-cert-file", "",
           "TLS certificate for https peer URLs (PEM); reloaded automatically when the file changes", peer.cert_file),
      flag("peer-key-file", "", "private key for --peer-cert-file", peer.key_file),
      flag("peer-trusted-ca-file", "",
           "CA bundle for verifying peer certificates; setting it implies --peer-client-cert-auth",
           peer.trusted_ca_file),
      flag("peer-client-cert-auth", "false", "require peers to present a certificate", peer.client_cert_auth),
      flag("peer-client-cert-file", "", "certificate for outgoing peer connections, if different from --peer-cert-file",
           peer.client_cert_file),
      flag("peer-client-key-file", "", "private key for --peer-client-cert-file", peer.client_key_file),
      flag("peer-crl-file", "", "certificate revocation list for peers (PEM or DER)", peer.crl_file),
      flag("peer-cert-allowed-cn", "", "comma-separated common names allowed in peer certificates", peer.allowed_cns),
      flag("peer-cert-allowed-hostname", "",
           "allowed host names or IP addresses; peer certificates must contain at least one", peer.allowed_hostnames),
      Flag{"peer-skip-client-san-verification", "false", "accept any certificate signed by the peer CA for any member",
           skip_address, FlagType::boolean},
      flag("peer-auto-tls", "false", "encrypt peer traffic with generated certificates, without authenticating peers",
           peers.is_automatic),
      flag("self-signed-cert-validity", "1",
           "validity period of the --auto-tls and --peer-auto-tls certificates, in years", clients.self_signed_years),
      Flag{"cipher-suites", "", "comma-separated TLS 1.2 cipher suites, by IANA name", set_ciphers},
      Flag{"tls-min-version", "TLS1.2", "minimum TLS version: TLS1.2 or TLS1.3",
           set_version(client.min_version, peer.min_version)},
      Flag{"tls-max-version", "", "maximum TLS version: TLS1.2 or TLS1.3",
           set_version(client.max_version, peer.max_version)},
  };
  for (Flag& one : flags) {
    one.is_critical = true;
  }
  return flags;
}

Flags replication_flags(ReplicationOptions& options) {
  const auto is_segment_size = [&bytes = options.log_segment_bytes] { return bytes >= 8U << 20 && bytes <= 1U << 30; };
  const auto set_election_timeout = [&options](std::string_view name, std::string_view value) {
    options.is_election_timeout_given = true;
    return read_value(name, value, options.election_ms);
  };
  const auto set_reserve = [&options](std::string_view name, std::string_view value) {
    return read_value(name, value, options.disk_reserve_bytes.emplace());
  };
  return {
      flag("heartbeat-interval", "100", "interval between leader heartbeats, in milliseconds", options.heartbeat_ms)
          .common(),
      Flag{"election-timeout", "1000", "election timeout in milliseconds; if not set, it adapts between 250 and 1000",
           set_election_timeout, FlagType::number}
          .shown_by([&options] { return value_text(options.election_ms); })
          .common(),
      flag("pre-vote", "true", "run a pre-vote round before starting an election", options.pre_vote),
      flag("strict-reconfig-check", "true", "reject membership changes that could cause quorum loss",
           options.strict_reconfiguration),
      flag("snapshot-catchup-entries", "1000000", "maximum number of log entries retained for an offline member",
           options.snapshot_catchup_entries),
      flag("wal-retention", "3h", "how long the log is retained for an offline member or backup; Quorate only",
           options.log_retention),
      flag("max-inflight-appends", "64",
           "maximum in-flight append messages per follower, fewer below 1 GiB of memory; 1 disables pipelining; "
           "Quorate only",
           options.max_inflight_appends)
          .at_least_one(),
      flag("max-entries-per-append", "1024", "maximum entries per append message; 1 disables batching; Quorate only",
           options.max_entries_per_append)
          .at_least_one(),
      flag("engine", "rocksdb", "storage engine: rocksdb, or memory for tests; Quorate only", options.engine)
          .one_of({"rocksdb", "memory"}, "must be rocksdb or memory"),
      flag("scrub-interval", "24h",
           "interval between full scans for data corruption; 0 disables scrubbing; Quorate only",
           options.scrub_interval),
      flag("compare-interval", "6h",
           "interval between background comparisons of all replicas; 0 disables them; Quorate only",
           options.compare_interval),
      flag("snapshot-bytes-per-second", "0",
           "rate limit for sending snapshots to other members; 0 adapts to the load; Quorate only",
           options.snapshot_bytes_per_second),
      flag("log-segment-bytes", "67108864", "size of a WAL segment file, from 8 MiB to 1 GiB; Quorate only",
           options.log_segment_bytes)
          .require(is_segment_size, "must be 8388608 (8 MiB) to 1073741824 (1 GiB)"),
      Flag{"disk-reserve-bytes", "a quarter of the disk, at most 2 GiB",
           "free disk space below which writes that add data are refused; 0 disables the reserve; Quorate only",
           set_reserve},
      flag("leader-priority", "1",
           "among healthy voters, one with the highest priority leads; with 0, this member transfers leadership as "
           "soon as it can; Quorate only",
           options.leader_priority),
      flag("peer-detours", "true",
           "reach a member through another one if the direct connection fails, and relay for others; Quorate only",
           options.uses_detours),
  };
}

Flags log_flags(LogOptions& options) {
  const auto set_format = [&options](std::string_view /*flag*/, std::string_view value) {
    options.format = value == "json" ? LogFormat::json : LogFormat::console;
    return Status();
  };
  const auto set_rotation = [&options](std::string_view /*flag*/, std::string_view value) {
    const Result<LogRotation> rotation = parse_log_rotation(value);
    options.rotation = rotation.value_or(options.rotation);
    return rotation ? Status() : std::unexpected(rotation.error());
  };
  return {
      flag("log-level", "info", "log level: debug, info, warn or error; panic and fatal log only fatal errors",
           options.level)
          .one_of({"debug", "info", "warn", "error", "panic", "fatal"},
                  "must be debug, info, warn, error, panic or fatal")
          .common(),
      Flag{"log-format", "console on a terminal, otherwise json", "log format: json or console", set_format}.one_of(
          {"json", "console"}, "must be json or console"),
      flag("log-outputs", "default",
           "comma-separated log destinations: stderr (the default, also for systemd/journal), stdout or file paths",
           options.outputs),
      flag("enable-log-rotation", "false", "rotate the log file; --log-outputs must contain exactly one file",
           options.rotates),
      Flag{"log-rotation-config-json",
           R"({"maxsize": 100, "maxage": 0, "maxbackups": 0, "localtime": false, "compress": false})",
           "log rotation settings: file size (megabytes), retention (days and count), time zone and compression",
           set_rotation},
      flag("audit-log-output", "",
           "record changes, backups, logins and denied requests in this file, or on stdout or stderr; Quorate only",
           options.audit.output)
          .critical(),
      flag("audit-log-max-megabytes", "100", "size at which the audit log file is rotated; Quorate only",
           options.audit.rotation.max_megabytes)
          .at_least_one(),
      flag("audit-log-max-backups", "9", "number of rotated audit log files that are kept; Quorate only",
           options.audit.rotation.max_backups)
          .at_least_one(),
  };
}

Flag max_cluster_version_flag(Version& limit) {
  const auto set = [&limit](std::string_view name, std::string_view value) -> Status {
    const Result<Version> version = value.empty() ? Version{0} : version_of_release(value);
    if (!version) {
      return bad_value(name, value, "must be " + version.error().text);
    }
    limit = *version;
    return {};
  };
  return Flag{"max-cluster-version", "",
              "keep the cluster's data formats at this release, such as 0.8, so that an upgrade can be rolled back; "
              "Quorate only",
              set}
      .critical()
      .shown_by([&limit] { return limit == 0 ? std::string() : release_of(limit); });
}

}  // namespace

Result<std::vector<InitialMember>> parse_initial_cluster(std::string_view value) {
  std::vector<InitialMember> members;
  for (const std::string_view written : split(value, ',')) {
    const std::string_view item = trim(written);
    const std::size_t equals = item.find('=');
    if (equals == std::string_view::npos || equals == 0) {
      return bad_value("initial-cluster", value,
                       "must have the form name=url,name=url, as in n1=http://127.0.0.1:2380,n2=http://127.0.0.1:2381");
    }
    Result<Url> url = parse_url("initial-cluster", item.substr(equals + 1));
    QUORATE_TRY(url);
    const std::string name(item.substr(0, equals));
    const auto member = std::ranges::find(members, name, &InitialMember::name);
    (member == members.end() ? members.emplace_back(InitialMember{name, {}}) : *member).peer_urls.push_back(*url);
  }
  return members;
}

Flags member_flags(MemberOptions& options) {
  const auto set_members = [&options](std::string_view /*flag*/, std::string_view value) -> Status {
    Result<std::vector<InitialMember>> members = parse_initial_cluster(value);
    QUORATE_TRY(members);
    options.initial_cluster = std::move(*members);
    return {};
  };
  const auto get_members = [&options] {
    return join(options.initial_cluster, ",", [](const InitialMember& member) {
      return join(member.peer_urls, ",", [&member](const Url& url) { return member.name + "=" + url.text(); });
    });
  };
  return {
      flag("name", "default", "name of this member, as listed in --initial-cluster", options.name).common(),
      flag("data-dir", "<name>.quorate", "path to the data directory", options.data_dir).common().critical(),
      flag("wal-dir", "",
           "path to a dedicated WAL directory, ideally on a separate disk; by default the WAL is in --data-dir",
           options.wal_dir)
          .critical(),
      flag("initial-advertise-peer-urls", "http://localhost:2380",
           "peer URLs to advertise; the other members must be able to reach them", options.advertise_peer_urls)
          .common(),
      Flag{"initial-cluster", "<name>=<peer url>", "initial members for bootstrapping: name=url,name=url", set_members}
          .shown_by(get_members)
          .common(),
      flag("initial-cluster-token", "etcd-cluster",
           "unique token for the cluster; cluster and member IDs are derived from it", options.initial_cluster_token)
          .common(),
      flag("initial-cluster-state", "new",
           "initial cluster state: `new` when bootstrapping a cluster, or `existing` when joining one",
           options.initial_cluster_state)
          .one_of({"new", "existing"},
                  "must be `new` (bootstrap a cluster from --initial-cluster) or `existing` (this node joins, or has "
                  "joined, a running cluster)")
          .critical(),
      Flag{"join", "",
           "comma-separated client addresses of a running cluster (HOST:PORT or https://HOST:PORT) to join as a "
           "learner if this node has no data; requires ETCDCTL_USER if authentication is enabled; Quorate only",
           set_endpoints(options.join)}
          .critical()
          .common(),
      flag("members-file", "",
           "file with a line name=url for each member, instead of --initial-cluster; the cluster adds, replaces and "
           "removes members to match it, and is created by `quorate member bootstrap`; Quorate only",
           options.members_file)
          .critical(),
      flag("force-new-cluster", "false",
           "force a new single-member cluster from this member's data, after all other members are permanently lost; "
           "remove the flag after the first start; not with Basic Paxos or quorum sizes above 1",
           options.force_new_cluster),
      flag("force-new-peer-urls", "false",
           "give the members the peer URLs of --initial-cluster, after all have moved with their data; start each "
           "member "
           "once with it; Quorate only",
           options.force_new_peer_urls),
      flag("replaced-data-dir", "",
           "data directory of an etcd that this member replaces; no empty cluster is created while it has files; "
           "Quorate only",
           options.replaced_data_dir),
      {"skip-entry", "",
       "discard a log entry that crashes the members, given as CLUSTER/GROUP/INDEX[-LAST] as in their logs; its writes "
       "are lost; start every member with the same value; Quorate only",
       [&options](std::string_view, std::string_view value) { return read_entry_skip(value, options.skip_entry); }},
      flag("consensus", protocols::default_protocol().name(),
           "consensus protocol, fixed at bootstrap; the options are " + protocols::names() + "; Quorate only",
           options.consensus)
          .common(),
      Flag{"phase-1-quorum", "a majority",
           "number of members needed to elect a leader (Paxos phase 1), fixed at bootstrap; this value plus "
           "--phase-2-quorum must exceed the number of voters; Paxos protocols only; Quorate only",
           set_quorum_size(options.phase_1_quorum)},
      Flag{"phase-2-quorum", "a majority",
           "number of members that must store a value before it is committed; see --phase-1-quorum; Quorate only",
           set_quorum_size(options.phase_2_quorum)},
  };
}

Flags server_flags(ServerOptions& options) {
  Flags all;
  for (Flags part : {member_flags(options.member), port_flags(options.clients, options.peers),
                     replication_flags(options.replication), tls_flags(options.clients.tls, options.peers.tls),
                     log_flags(options.log)}) {
    std::ranges::move(part, std::back_inserter(all));
  }
  all.push_back(flag("memory-limit-bytes", "the cgroup's limit",
                     "memory that this node may use; it sizes caches and budgets, and is not enforced; Quorate only",
                     options.memory_limit_bytes));
  all.push_back(flag("host-label", "",
                     "name of the machine, for members that may share one; ranges spread their replicas across hosts, "
                     "and `quorate doctor` reports a majority on one; Quorate only",
                     options.host_label)
                    .label());
  all.push_back(flag("range-host", "", "same as --host-label; Quorate only", options.host_label).label());
  all.push_back(max_cluster_version_flag(options.replication.max_cluster_version));
  return all;
}

}  // namespace quorate::server
