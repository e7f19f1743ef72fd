#include "server/config/flag_table.h"

#include <algorithm>
#include <array>
#include <charconv>
#include <limits>
#include <numeric>
#include <optional>
#include <utility>
#include <vector>

#include "consensus/protocols/protocols.h"
#include "etcd/hosting/jwt.h"
#include "net/tls/credentials.h"
#include "server/config/flag_setters.h"
#include "server/config/flag_values.h"

namespace quorate::server {
namespace {

// ---- setters --------------------------------------------------------------------------------------------

auto quorum_size(std::string_view flag, std::optional<std::uint32_t> ServeOptions::* field) {
  return [flag, field](ServeOptions& options, std::string_view value) -> Status {
    std::uint32_t parsed = 0;
    const auto [end, error] = std::from_chars(value.data(), value.data() + value.size(), parsed);
    if (error != std::errc() || end != value.data() + value.size()) {
      return bad_value(flag, value, "must be a number of members, or 0 for a majority");
    }
    options.*field = parsed;
    return {};
  };
}

auto urls(std::string_view flag, std::vector<Url> ServeOptions::* field) {
  return [flag, field](ServeOptions& options, std::string_view value) -> Status {
    Result<std::vector<Url>> parsed = parse_urls(flag, value);
    if (!parsed) {
      return std::unexpected(parsed.error());
    }
    options.*field = std::move(*parsed);
    return {};
  };
}

auto tls_text(tls::Settings ServeOptions::* side, std::string tls::Settings::* field) {
  return [side, field](ServeOptions& options, std::string_view value) -> Status {
    options.*side.*field = std::string(value);
    return {};
  };
}

auto tls_yes_or_no(std::string_view flag, tls::Settings ServeOptions::* side, bool tls::Settings::* field) {
  return [flag, side, field](ServeOptions& options, std::string_view value) -> Status {
    const std::optional<bool> parsed = parse_bool(value);
    if (!parsed) {
      return bad_value(flag, value, "must be true or false");
    }
    options.*side.*field = *parsed;
    return {};
  };
}

auto tls_names(tls::Settings ServeOptions::* side, std::vector<std::string> tls::Settings::* field) {
  return [side, field](ServeOptions& options, std::string_view value) -> Status {
    options.*side.*field = split_names(value);
    return {};
  };
}

Status set_cipher_suites(ServeOptions& options, std::string_view value) {
  const std::vector<std::string> names = split_names(value);
  if (const Result<std::string> known = tls::cipher_list_of(names); !known) {
    return bad_value("cipher-suites", value, known.error().text);
  }
  options.client_tls.cipher_suites = options.peer_tls.cipher_suites = names;
  return {};
}

/// Sets the TLS version of the client port and of the peer port, as in etcd.
auto tls_version(std::string_view flag, std::string tls::Settings::* field) {
  return [flag, field](ServeOptions& options, std::string_view value) -> Status {
    if (value != "TLS1.2" && value != "TLS1.3") {
      return bad_value(flag, value, "must be TLS1.2 or TLS1.3");
    }
    options.client_tls.*field = options.peer_tls.*field = std::string(value);
    return {};
  };
}

Status set_skip_client_address(ServeOptions& options, std::string_view value) {
  bool tls::Settings::* const checks = &tls::Settings::check_client_address;
  QUORATE_TRY(tls_yes_or_no("peer-skip-client-san-verification", &ServeOptions::peer_tls, checks)(options, value));
  options.peer_tls.*checks = !(options.peer_tls.*checks);
  return {};
}

Status set_log_segment_bytes(ServeOptions& options, std::string_view value) {
  QUORATE_TRY(set_number("log-segment-bytes", &ServeOptions::log_segment_bytes)(options, value));
  if (options.log_segment_bytes < (8U << 20) || options.log_segment_bytes > (1U << 30)) {
    return bad_value("log-segment-bytes", value, "must be 8388608 (8 MiB) to 1073741824 (1 GiB)");
  }
  return {};
}

[[maybe_unused]] Status set_run_as_version(ServeOptions& options, std::string_view value) {
  if (value != "previous" && value != "next") {
    return bad_value("run-as-version", value, "must be previous or next");
  }
  options.run_as_version = value == "next" ? kNextVersion : kNextVersion - 1;
  return {};
}

Status set_auth_token(ServeOptions& options, std::string_view value) {
  const Result<AuthTokenOptions> parsed = parse_auth_token(value);
  options.auth_token = std::string(value);
  return parsed ? Status() : std::unexpected(parsed.error());
}

Status set_bcrypt_cost(ServeOptions& options, std::string_view value) {
  QUORATE_TRY(set_number("bcrypt-cost", &ServeOptions::bcrypt_cost)(options, value));
  if (options.bcrypt_cost < 4 || options.bcrypt_cost > 31) {
    return bad_value("bcrypt-cost", value, "must be 4 to 31");
  }
  return {};
}

/// Browsers leave out the port if it is that of the scheme.
Status set_cors(ServeOptions& options, std::string_view value) {
  options.cors = split_names(value);
  for (std::string& origin : options.cors) {
    const bool is_http = origin.starts_with("http://");
    const std::size_t host = origin.find("://") + 3;
    if (origin != "*" && ((!is_http && !origin.starts_with("https://")) || host == origin.size() ||
                          origin.find('/', host) != std::string::npos)) {
      return bad_value("cors", value, "must be * or origins such as https://ui.example.com, separated by commas");
    }
    if (const std::string_view port = is_http ? ":80" : ":443"; origin.ends_with(port)) {
      origin.resize(origin.size() - port.size());
    }
  }
  return {};
}

Status set_initial_cluster(ServeOptions& options, std::string_view value) {
  options.initial_cluster.clear();
  std::string_view rest = value;
  while (!rest.empty()) {
    std::string_view item = rest.substr(0, rest.find(','));
    rest = item.size() == rest.size() ? "" : rest.substr(item.size() + 1);
    item.remove_prefix(std::min(item.find_first_not_of(' '), item.size()));
    const std::size_t equals = item.find('=');
    if (equals == std::string_view::npos || equals == 0) {
      return bad_value("initial-cluster", value,
                       "needs name=url,name=url, as in n1=http://127.0.0.1:2380,n2=http://127.0.0.1:2381");
    }
    Result<Url> url = parse_url("initial-cluster", item.substr(equals + 1));
    if (!url) {
      return std::unexpected(url.error());
    }
    const std::string name(item.substr(0, equals));
    const auto member = std::ranges::find(options.initial_cluster, name, &InitialMember::name);
    if (member != options.initial_cluster.end()) {
      member->peer_urls.push_back(std::move(*url));
    } else {
      options.initial_cluster.push_back({name, {std::move(*url)}});
    }
  }
  return {};
}

auto set_place(std::string_view flag, std::string_view scheme, std::optional<Url> ServeOptions::* field) {
  return [flag, scheme, field](ServeOptions& options, std::string_view value) -> Status {
    const Result<Url> place = parse_url(flag, std::string(scheme) + "://" + std::string(value));
    if (!place) {
      return bad_value(flag, value, "must be HOST:PORT, as in 127.0.0.1:2181");
    }
    options.*field = *place;
    return {};
  };
}

Status set_log_level(ServeOptions& options, std::string_view value) {
  static constexpr std::array<std::string_view, 6> kLevels{"debug", "info", "warn", "error", "panic", "fatal"};
  if (std::ranges::find(kLevels, value) == kLevels.end()) {
    return bad_value("log-level", value, "must be debug, info, warn, error, panic or fatal");
  }
  options.log_level = value;
  return {};
}

Status set_log_format(ServeOptions& options, std::string_view value) {
  if (value == "json") {
    options.log_format = LogFormat::json;
  } else if (value == "console") {
    options.log_format = LogFormat::console;
  } else {
    return bad_value("log-format", value, "must be json or console");
  }
  return {};
}

Status set_zookeeper_reads(ServeOptions& options, std::string_view value) {
  options.zookeeper_linearizable_reads = value == "linearizable";
  return value == "linearizable" || value == "local"
             ? Status()
             : bad_value("zookeeper-reads", value, "must be local or linearizable");
}

// ---- the table ------------------------------------------------------------------------------------------

std::vector<FlagSpec> acting_flags() {
  static const std::string kConsensus =
      "the consensus protocol of a new cluster, which cannot be changed later: " + protocols::names() +
      "; Quorate's own flag";
  constexpr FlagForm kDuration = FlagForm::duration;
  const auto flag = [](std::string_view name, std::string_view default_text, std::string_view meaning, auto set,
                       FlagForm form = FlagForm::text) {
    return FlagSpec{std::string(name), std::string(default_text), std::string(meaning), form, FlagEffect::acts,
                    std::move(set)};
  };
  return {
      flag("name", "default", "this member's name, as in --initial-cluster", set_text(&ServeOptions::name)),
      flag("data-dir", "<name>.quorate", "the directory of this member's data", set_text(&ServeOptions::data_dir)),
      flag("wal-dir", "",
           "the directory of the write-ahead log, on a disk of its own; without it the log is in --data-dir",
           set_text(&ServeOptions::wal_dir)),
      flag("listen-client-urls", "http://localhost:2379",
           "where clients connect; http://HOST:PORT, https://HOST:PORT or unix://PATH",
           urls("listen-client-urls", &ServeOptions::listen_client_urls)),
      flag("listen-client-http-urls", "", "further client URLs; gRPC and HTTP are served on all",
           urls("listen-client-http-urls", &ServeOptions::listen_client_http_urls)),
      flag("advertise-client-urls", "http://localhost:2379", "client URLs as clients can reach them",
           urls("advertise-client-urls", &ServeOptions::advertise_client_urls)),
      flag("listen-peer-urls", "http://localhost:2380", "where other members connect; port 0 takes a free one",
           urls("listen-peer-urls", &ServeOptions::listen_peer_urls)),
      flag("initial-advertise-peer-urls", "http://localhost:2380", "peer URLs as the other members can reach them",
           urls("initial-advertise-peer-urls", &ServeOptions::advertise_peer_urls)),
      flag("initial-cluster", "<name>=<peer url>", "all members: name=url,name=url", set_initial_cluster),
      flag("initial-cluster-token", "etcd-cluster", "distinguishes clusters; all ids are derived from it",
           set_text(&ServeOptions::initial_cluster_token)),
      flag("initial-cluster-state", "new", "new, or existing if this node was added to a running cluster",
           set_text(&ServeOptions::initial_cluster_state)),
      flag("force-new-cluster", "false",
           "start a cluster of one with this member's data, after all others are lost for good; set it for one start; "
           "only with Raft and ZAB",
           set_boolean("force-new-cluster", &ServeOptions::force_new_cluster), FlagForm::boolean),
      flag("discovery-srv", "", "the DNS domain whose SRV records name all members, in place of --initial-cluster",
           set_text(&ServeOptions::discovery_srv)),
      flag("discovery-srv-name", "", "for _etcd-server-NAME._tcp.DOMAIN in place of _etcd-server._tcp.DOMAIN",
           set_text(&ServeOptions::discovery_srv_name)),
      flag("discovery-token", "", "the name under which the members of a new cluster find each other at another one",
           set_text(&ServeOptions::discovery_token)),
      flag("discovery-endpoints", "", "client addresses of that other cluster, HOST:PORT",
           set_list(&ServeOptions::discovery_endpoints)),
      flag("discovery-request-timeout", "5s", "time limit for each answer of that cluster",
           set_duration("discovery-request-timeout", &ServeOptions::discovery_timeout), kDuration),
      flag("max-learners", "1", "how many learners there may be; 0: no limit",
           set_number("max-learners", &ServeOptions::max_learners)),
      flag("strict-reconfig-check", "true", "refuse membership changes that could lose the quorum",
           set_boolean("strict-reconfig-check", &ServeOptions::strict_reconfiguration), FlagForm::boolean),
      flag("heartbeat-interval", "100", "milliseconds between a leader's heartbeats",
           set_number("heartbeat-interval", &ServeOptions::heartbeat_ms)),
      flag("election-timeout", "1000", "milliseconds of silence before an election; at least 5 heartbeats",
           set_number("election-timeout", &ServeOptions::election_ms)),
      flag("pre-vote", "true", "ask for votes before starting an election",
           set_boolean("pre-vote", &ServeOptions::pre_vote), FlagForm::boolean),
      flag("auto-compaction-mode", "periodic", "`periodic` or `revision`: what --auto-compaction-retention counts",
           set_text(&ServeOptions::auto_compaction_mode)),
      flag("auto-compaction-retention", "0",
           "how much history is kept: hours, or a duration such as 30m; with `revision`, a number of revisions; 0: all",
           set_text(&ServeOptions::auto_compaction_retention)),
      flag("quota-backend-bytes", "0", "database size that raises the NOSPACE alarm; 0: 2 GiB, negative: no limit",
           set_number("quota-backend-bytes", &ServeOptions::quota_backend_bytes)),
      flag("snapshot-catchup-entries", "250000", "log entries kept for members that are down or slow",
           set_number("snapshot-catchup-entries", &ServeOptions::snapshot_catchup_entries)),
      flag("max-txn-ops", "128", "most operations in a transaction",
           set_number("max-txn-ops", &ServeOptions::max_txn_ops)),
      flag("max-request-bytes", "1572864", "largest write request",
           set_number("max-request-bytes", &ServeOptions::max_request_bytes)),
      flag("max-concurrent-streams", "65536", "most HTTP/2 streams of a client connection",
           set_number("max-concurrent-streams", &ServeOptions::max_concurrent_streams)),
      flag("grpc-keepalive-min-time", "5s", "shortest interval between a client's pings",
           set_duration("grpc-keepalive-min-time", &ServeOptions::keepalive_min_time), kDuration),
      flag("watch-progress-notify-interval", "10m", "interval of progress notifications to a watch without events",
           set_duration("watch-progress-notify-interval", &ServeOptions::progress_interval), kDuration),
      flag("auth-token", "simple",
           "what clients get when they log in: `simple`, or signed tokens with "
           "`jwt,pub-key=FILE,priv-key=FILE,sign-method=RS256,ttl=5m`",
           set_auth_token),
      flag("auth-token-ttl", "300", "seconds that a simple token lives without being used",
           set_number("auth-token-ttl", &ServeOptions::auth_token_ttl_s)),
      flag("bcrypt-cost", "10", "strength of the hashes of passwords, 4 to 31; each step doubles the time of a login",
           set_bcrypt_cost),
      flag("enable-grpc-gateway", "true", "serves every gRPC method also as JSON over HTTP, under /v3/",
           set_boolean("enable-grpc-gateway", &ServeOptions::json_gateway), FlagForm::boolean),
      flag("enable-pprof", "false", "Go's profiles do not exist here: /debug/pprof says what to use",
           set_boolean("enable-pprof", &ServeOptions::profile_pages), FlagForm::boolean),
      flag("host-whitelist", "*",
           "host names that HTTP requests without TLS may have in their Host header, separated by commas; protects "
           "against web pages that reach this node through a browser",
           set_list(&ServeOptions::host_whitelist)),
      flag("ui", "true",
           "serves the page of the cluster at /ui, which shows members, latencies, events and keys; Quorate's own flag",
           set_boolean("ui", &ServeOptions::has_page), FlagForm::boolean),
      flag(
          "ui-write", "false",
          "lets that page also change keys and move the leader, with the rights of the user who has logged in. Without "
          "authentication, everybody who reaches this node can do this. Quorate's own flag",
          set_boolean("ui-write", &ServeOptions::page_writes), FlagForm::boolean),
      flag("cors", "", "origins such as https://ui.example.com whose web pages may read answers; `*`: all", set_cors),
      flag("listen-metrics-urls", "", "additional URLs for /metrics, /health, /livez, /readyz and nothing else",
           urls("listen-metrics-urls", &ServeOptions::listen_metrics_urls)),
      flag("log-level", "info", "debug, info, warn or error; panic and fatal: no lines", set_log_level),
      flag("log-format", "console on a terminal, else json", "json or console", set_log_format),
      flag("max-inflight-appends", "64",
           "most append messages in flight to a follower; 1: no pipelining; Quorate's own flag",
           set_number("max-inflight-appends", &ServeOptions::max_inflight_appends)),
      flag("max-entries-per-append", "1024", "most entries in an append message; 1: no batching; Quorate's own flag",
           set_number("max-entries-per-append", &ServeOptions::max_entries_per_append)),
      flag("consensus", protocols::default_protocol().name(), kConsensus, set_text(&ServeOptions::consensus)),
      flag(
          "phase-1-quorum", "a majority",
          "how many members must agree to a new leader (in Paxos: answer phase 1); fixed when the cluster begins; "
          "together with --phase-2-quorum more than the number of voters; only for Paxos protocols; Quorate's own flag",
          quorum_size("phase-1-quorum", &ServeOptions::phase_1_quorum)),
      flag("phase-2-quorum", "a majority",
           "how many members must store a value before it is committed; see --phase-1-quorum; Quorate's own flag",
           quorum_size("phase-2-quorum", &ServeOptions::phase_2_quorum)),
      flag("engine", "rocksdb", "rocksdb, or memory for tests; Quorate's own flag", set_text(&ServeOptions::engine)),
      flag("scrub-interval", "24h", "how often all data is read to find damage; 0: never; Quorate's own flag",
           set_duration("scrub-interval", &ServeOptions::scrub_interval), kDuration),
      flag("snapshot-bytes-per-second", "0",
           "limit for sending snapshots to other members; 0: none; Quorate's own flag",
           set_number("snapshot-bytes-per-second", &ServeOptions::snapshot_bytes_per_second)),
      flag("log-segment-bytes", "67108864", "size of a log file, 8 MiB to 1 GiB; Quorate's own flag",
           set_log_segment_bytes),
      flag("groups", "1", "independent stores, chosen by gRPC metadata quorate-group; Quorate's own flag",
           set_number("groups", &ServeOptions::groups)),
      flag("zookeeper-listen", "",
           "HOST:PORT for clients of ZooKeeper, the same choice on all members; Quorate's own flag",
           set_place("zookeeper-listen", "http", &ServeOptions::zookeeper_listen)),
      flag("zookeeper-secure-listen", "",
           "a further HOST:PORT for clients of ZooKeeper, with TLS; needs --cert-file; Quorate's own flag",
           set_place("zookeeper-secure-listen", "https", &ServeOptions::zookeeper_secure_listen)),
      flag("zookeeper-admin-listen", "",
           "HOST:PORT for ZooKeeper's admin server, which answers everybody; Quorate's own flag",
           set_place("zookeeper-admin-listen", "http", &ServeOptions::zookeeper_admin_listen)),
      flag("zookeeper-consensus", "zab",
           "the protocol of ZooKeeper's tree, which cannot be changed later; Quorate's own flag",
           set_text(&ServeOptions::zookeeper_consensus)),
      flag("zookeeper-4lw-whitelist", "srvr",
           "four-letter words that its clients may send, separated by commas; `*`: all; Quorate's own flag",
           set_list(&ServeOptions::zookeeper_words)),
      flag("zookeeper-reads", "local",
           "local: a server answers from its own copy, which may be a moment old; linearizable: each read sees every "
           "write that was answered before; Quorate's own flag",
           set_zookeeper_reads),
      flag("zookeeper-jaas-file", "",
           "a JAAS file for SASL: the users of ZooKeeper's clients, or the server's key for Kerberos; Quorate's own "
           "flag",
           set_text(&ServeOptions::zookeeper_logins)),
      flag("zookeeper-max-client-cnxns", "60",
           "most connections of ZooKeeper's clients from one address; 0: no limit; Quorate's own flag",
           set_number("zookeeper-max-client-cnxns", &ServeOptions::zookeeper_connections_per_address)),
      flag("zookeeper-config", "",
           "the zoo.cfg of a ZooKeeper server, whose settings this member takes over; other flags have priority; "
           "Quorate's own flag",
           set_text(&ServeOptions::zookeeper_config)),
  };
}

/// The flags of one side: of the client port, or of the links between members.
void add_tls_flags(std::vector<FlagSpec>& flags, bool is_peer) {
  using tls::Settings;
  tls::Settings ServeOptions::* const side = is_peer ? &ServeOptions::peer_tls : &ServeOptions::client_tls;
  const auto add = [&flags](std::string_view name, std::string_view meaning, auto set, bool is_boolean = false) {
    flags.push_back({std::string(name), is_boolean ? "false" : "", std::string(meaning),
                     is_boolean ? FlagForm::boolean : FlagForm::text, FlagEffect::acts, std::move(set)});
  };
  const auto yes_or_no = [side](std::string_view name, bool Settings::* field) {
    return tls_yes_or_no(name, side, field);
  };
  if (is_peer) {
    add("peer-cert-file", "certificate for https peer URLs (PEM); changed files are used at once, without a restart",
        tls_text(side, &Settings::cert_file));
    add("peer-key-file", "key of --peer-cert-file", tls_text(side, &Settings::key_file));
    add("peer-trusted-ca-file", "certificate authorities of the other members, which must then show a certificate",
        tls_text(side, &Settings::trusted_ca_file));
    add("peer-client-cert-auth", "other members must show a certificate",
        yes_or_no("peer-client-cert-auth", &Settings::client_cert_auth), true);
    add("peer-client-cert-file", "certificate shown to other members, if not --peer-cert-file",
        tls_text(side, &Settings::client_cert_file));
    add("peer-client-key-file", "key of --peer-client-cert-file", tls_text(side, &Settings::client_key_file));
    add("peer-crl-file", "revoked certificates of members (PEM or DER)", tls_text(side, &Settings::crl_file));
    add("peer-cert-allowed-cn", "common names that members may have, separated by commas",
        tls_names(side, &Settings::allowed_cns));
    add("peer-cert-allowed-hostname", "names or addresses of which a member's certificate must have one",
        tls_names(side, &Settings::allowed_hostnames));
    add("peer-skip-client-san-verification", "accept a member whose certificate does not name its address",
        set_skip_client_address, true);
    return;
  }
  add("cert-file", "certificate for https client URLs (PEM); changed files are used at once, without a restart",
      tls_text(side, &Settings::cert_file));
  add("key-file", "key of --cert-file", tls_text(side, &Settings::key_file));
  add("trusted-ca-file", "certificate authorities of clients, which must then show a certificate",
      tls_text(side, &Settings::trusted_ca_file));
  add("client-cert-auth", "clients must show a certificate; its common name is their user",
      yes_or_no("client-cert-auth", &Settings::client_cert_auth), true);
  add("client-crl-file", "revoked certificates of clients (PEM or DER)", tls_text(side, &Settings::crl_file));
  add("client-cert-allowed-hostname", "names or addresses of which a client's certificate must have one",
      tls_names(side, &Settings::allowed_hostnames));
  add("client-cert-allowed-cn",
      "common names that clients may have, separated by commas; etcd has this only in its file, as allowed-cn",
      tls_names(side, &Settings::allowed_cns));
}

std::vector<FlagSpec> tls_flags() {
  std::vector<FlagSpec> flags;
  const auto add = [&flags](std::string_view name, std::string_view default_text, std::string_view meaning, auto set,
                            FlagForm form = FlagForm::text) {
    flags.push_back(
        {std::string(name), std::string(default_text), std::string(meaning), form, FlagEffect::acts, std::move(set)});
  };
  add_tls_flags(flags, false);
  add("auto-tls", "false", "make a certificate for https client URLs if there is none",
      set_boolean("auto-tls", &ServeOptions::client_auto_tls), FlagForm::boolean);
  add_tls_flags(flags, true);
  add("peer-auto-tls", "false", "encrypt the links between members without checking who the others are",
      set_boolean("peer-auto-tls", &ServeOptions::peer_auto_tls), FlagForm::boolean);
  add("self-signed-cert-validity", "1", "years that the certificates of --auto-tls and --peer-auto-tls are valid",
      set_number("self-signed-cert-validity", &ServeOptions::self_signed_years));
  add("cipher-suites", "", "for TLS 1.2, by their IANA names, separated by commas", set_cipher_suites);
  add("tls-min-version", "TLS1.2", "TLS1.2 or TLS1.3", tls_version("tls-min-version", &tls::Settings::min_version));
  add("tls-max-version", "", "TLS1.2 or TLS1.3", tls_version("tls-max-version", &tls::Settings::max_version));
  return flags;
}

std::vector<FlagSpec> flags_without_effect() {
  constexpr std::string_view kOwnPace = "the record store decides this itself";
  constexpr std::string_view kNoOwnClient = "a node does not connect to its own client port";
  constexpr std::string_view kNoProxy = "there is no v2 proxy; etcd removed it too";
  constexpr std::string_view kDiscovery = "the discovery service gets short calls, each on a new connection";
  constexpr std::string_view kLeases = "a new leader gives each lease its full time again";
  constexpr FlagForm kBoolean = FlagForm::boolean;
  constexpr FlagForm kDuration = FlagForm::duration;
  const auto flag = [](std::string_view name, std::string_view default_text, std::string_view instead,
                       FlagForm form = FlagForm::text) {
    return FlagSpec{
        std::string(name), std::string(default_text), std::string(instead), form, FlagEffect::no_effect, {}};
  };
  return {
      flag("snapshot-count", "10000", "the log is cut as soon as the record store has its entries on disk"),
      flag("initial-election-tick-advance", "true", "a first election waits one --election-timeout", kBoolean),
      flag("max-snapshots", "5", "no snapshot files are kept"),
      flag("max-wals", "5", "the log's files are reused; see --snapshot-catchup-entries"),
      flag("memory-mlock", "false", "memory is not locked; disable swapping", kBoolean),
      flag("backend-bbolt-freelist-type", "map", kOwnPace),
      flag("backend-batch-interval", "0s", kOwnPace, kDuration),
      flag("backend-batch-limit", "0", kOwnPace),
      flag("bootstrap-defrag-threshold-megabytes", "0", kOwnPace),
      flag("compaction-batch-limit", "1000", kOwnPace),
      flag("compaction-sleep-interval", "10ms", kOwnPace, kDuration),
      flag("socket-reuse-port", "false", "a port belongs to one process", kBoolean),
      flag("socket-reuse-address", "false", "always on", kBoolean),
      flag("raft-read-timeout", "5s", "a link is down after one --election-timeout of silence", kDuration),
      flag("raft-write-timeout", "5s", "a link is down after one --election-timeout of silence", kDuration),
      flag("downgrade-check-time", "5s", "there are no downgrades", kDuration),
      flag("unsafe-no-fsync", "false", "the log is always synced", kBoolean),
      flag("client-cert-file", "", kNoOwnClient),
      flag("client-key-file", "", kNoOwnClient),
      flag("discovery-fallback", "exit", "a node without its cluster does not start"),
      flag("discovery-dial-timeout", "2s", kDiscovery, kDuration),
      flag("discovery-keepalive-time", "2s", kDiscovery, kDuration),
      flag("discovery-keepalive-timeout", "6s", kDiscovery, kDuration),
      flag("v2-deprecation", "write-only", "the v2 API is not supported"),
      // Removed in etcd 3.7, but tools for older versions still use them.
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

std::vector<FlagSpec> refused_flags() {
  constexpr std::string_view kOldDiscovery =
      "etcd has removed its v2 discovery; use --discovery-token and --discovery-endpoints, or --discovery-srv";
  constexpr std::string_view kSecureDiscovery =
      "the discovery service is asked without TLS and password; use one that allows this, or --initial-cluster";
  const auto flag = [](std::string_view name, std::string_view default_text, std::string_view why,
                       FlagForm form = FlagForm::text) {
    return FlagSpec{std::string(name), std::string(default_text), std::string(why), form, FlagEffect::refused, {}};
  };
  std::vector<FlagSpec> flags;
  for (const std::string_view name : {"discovery", "discovery-proxy"}) {
    flags.push_back(flag(name, "", kOldDiscovery));
  }
  for (const std::string_view name :
       {"discovery-cert", "discovery-key", "discovery-cacert", "discovery-user", "discovery-password"}) {
    flags.push_back(flag(name, "", kSecureDiscovery));
  }
  flags.push_back(flag("discovery-insecure-transport", "true", kSecureDiscovery, FlagForm::boolean));
  flags.push_back(flag("discovery-insecure-skip-tls-verify", "false", kSecureDiscovery, FlagForm::boolean));
  return flags;
}

std::vector<FlagSpec> all_flags() {
  std::vector<FlagSpec> all = acting_flags();
  std::ranges::move(tls_flags(), std::back_inserter(all));
  std::ranges::move(monitoring_flags(), std::back_inserter(all));
  std::ranges::move(flags_without_effect(), std::back_inserter(all));
  std::ranges::move(refused_flags(), std::back_inserter(all));
  if constexpr (kNewestVersion == kNextVersion) {
    all.push_back({"run-as-version", "next",
                   "previous or next: as which version this node runs; only in builds for tests of upgrades",
                   FlagForm::text, FlagEffect::acts, set_run_as_version});
  }
  return all;
}

}  // namespace

std::size_t edit_distance(std::string_view a, std::string_view b) {
  std::vector<std::size_t> before;  // the rows of the matrix for i - 2, i - 1 and i
  std::vector<std::size_t> last;
  std::vector<std::size_t> row(b.size() + 1);
  std::iota(row.begin(), row.end(), 0U);
  for (std::size_t i = 1; i <= a.size(); ++i) {
    before = std::exchange(last, row);
    row[0] = i;
    for (std::size_t j = 1; j <= b.size(); ++j) {
      row[j] = std::min({last[j - 1] + (a[i - 1] == b[j - 1] ? 0 : 1), last[j] + 1, row[j - 1] + 1});
      if (i > 1 && j > 1 && a[i - 1] == b[j - 2] && a[i - 2] == b[j - 1]) {
        row[j] = std::min(row[j], before[j - 2] + 1);
      }
    }
  }
  return row.back();
}

std::size_t largest_typo(std::string_view word) { return std::max<std::size_t>(1, word.size() / 4); }

std::span<const FlagSpec> serve_flags() {
  static const std::vector<FlagSpec> kFlags = all_flags();
  return kFlags;
}

const FlagSpec* find_flag(std::string_view name, std::span<const FlagSpec> of_services) {
  constexpr std::string_view kOldPrefix = "experimental-";
  if (const auto own = std::ranges::find(of_services, name, &FlagSpec::name); own != of_services.end()) {
    return &*own;
  }
  const std::span<const FlagSpec> flags = serve_flags();
  auto found = std::ranges::find(flags, name, &FlagSpec::name);
  if (found == flags.end() && name.starts_with(kOldPrefix)) {
    found = std::ranges::find(flags, name.substr(kOldPrefix.size()), &FlagSpec::name);
  }
  return found == flags.end() ? nullptr : &*found;
}

const FlagSpec* nearest_flag(std::string_view name, std::span<const FlagSpec> of_services) {
  const FlagSpec* nearest = nullptr;
  std::size_t least = largest_typo(name) + 1;
  for (const std::span<const FlagSpec> flags : {serve_flags(), of_services}) {
    for (const FlagSpec& flag : flags) {
      if (const std::size_t distance = edit_distance(name, flag.name); distance < least) {
        least = distance;
        nearest = &flag;
      }
    }
  }
  return nearest;
}

bool is_default(const FlagSpec& flag, std::string_view value) {
  if (value == flag.default_text) {
    return true;
  }
  switch (flag.form) {
    case FlagForm::boolean: return parse_bool(value) == parse_bool(flag.default_text);
    case FlagForm::duration: return parse_duration(value) == parse_duration(flag.default_text);
    case FlagForm::text: break;
  }
  return false;
}

std::string flags_as_markdown() {
  struct Part {
    FlagEffect effect;
    std::string_view head;
  };
  static constexpr std::array<Part, 3> kParts{{
      {FlagEffect::acts, "## Flags that act\n\n| flag | default | what it does |\n|---|---|---|\n"},
      {FlagEffect::no_effect,
       "## Accepted without effect\n\nThey only tune etcd. A value that is not the default is named in one warning "
       "when the node starts.\n\n| flag | default | here |\n|---|---|---|\n"},
      {FlagEffect::refused,
       "## Refused\n\nIgnoring them would cost security or data. With a value that is not the default the node does "
       "not start.\n\n| flag | default | why, and what to do |\n|---|---|---|\n"},
  }};
  std::string text;
  for (const Part& part : kParts) {
    text += (text.empty() ? "" : "\n") + std::string(part.head);
    for (const FlagSpec& flag : serve_flags()) {
      if (flag.effect == part.effect) {
        const std::string shown = flag.default_text.empty() ? "" : "`" + flag.default_text + "`";
        text += "| `--" + flag.name + "` | " + shown + " | " + flag.meaning + " |\n";
      }
    }
  }
  return text;
}

}  // namespace quorate::server
