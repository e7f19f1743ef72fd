#include "server/config/server_flags.h"

#include <algorithm>
#include <iterator>
#include <optional>
#include <utility>

#include "consensus/protocols/protocols.h"
#include "net/tls/credentials.h"

namespace quorate::server {
namespace {

Flag::Setter set_quorum_size(std::optional<std::uint32_t>& size) {
  return [&size](std::string_view flag, std::string_view value) {
    size = parse_number<std::uint32_t>(value);
    return size ? Status() : bad_value(flag, value, "must be a number of members, or 0 for a majority");
  };
}

/// Browsers leave out the port if it is that of the scheme.
Flag::Setter set_cors(std::vector<std::string>& origins) {
  return [&origins](std::string_view flag, std::string_view value) -> Status {
    QUORATE_TRY(read_value(flag, value, origins));
    for (std::string& origin : origins) {
      const bool is_http = origin.starts_with("http://");
      const std::size_t host = origin.find("://") + 3;
      if (origin != "*" && ((!is_http && !origin.starts_with("https://")) || host == origin.size() ||
                            origin.find('/', host) != std::string::npos)) {
        return bad_value(flag, value, "must be * or origins such as https://ui.example.com, separated by commas");
      }
      if (const std::string_view port = is_http ? ":80" : ":443"; origin.ends_with(port)) {
        origin.resize(origin.size() - port.size());
      }
    }
    return {};
  };
}

Flags port_flags(ClientOptions& clients, PeerOptions& peers) {
  return {
      flag("listen-client-urls", "http://localhost:2379",
           "where clients connect; http://HOST:PORT, https://HOST:PORT or unix://PATH", clients.listen_urls)
          .common(),
      flag("listen-client-http-urls", "", "further client URLs; gRPC and HTTP are served on all", clients.http_urls),
      flag("advertise-client-urls", "http://localhost:2379", "client URLs as clients can reach them",
           clients.advertise_urls)
          .common(),
      flag("listen-peer-urls", "http://localhost:2380", "where other members connect; port 0 takes a free one",
           peers.listen_urls)
          .common(),
      flag("listen-metrics-urls", "", "additional URLs for /metrics, /health, /livez, /readyz and nothing else",
           clients.metrics_urls),
      flag("max-request-bytes", "1572864", "largest write request", clients.max_request_bytes).at_least_one(),
      flag("max-client-memory-bytes", "1073741824",
           "limit for the requests and unread answers of all clients of this node", clients.max_memory_bytes)
          .at_least_one(),
      flag("max-concurrent-streams", "65536", "most HTTP/2 streams of a client connection",
           clients.max_concurrent_streams),
      flag("grpc-keepalive-min-time", "5s", "shortest interval between a client's pings", clients.keepalive_min_time),
      flag("grpc-keepalive-interval", "2h", "time without data after which the server pings a client; 0: never",
           clients.keepalive_interval),
      flag("grpc-keepalive-timeout", "20s", "time for the answer to that ping, before the connection is closed",
           clients.keepalive_timeout),
      flag("host-whitelist", "*",
           "host names that HTTP requests without TLS may have in their Host header, separated by commas; protects "
           "against web pages that reach this node through a browser",
           clients.host_whitelist),
      Flag{"cors", "", "origins such as https://ui.example.com whose web pages may read answers; `*`: all",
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
  // As in etcd, the next flags apply to both the client port and the peer port.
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
  return {
      flag("cert-file", "",
           "certificate for https client URLs (PEM); changed files are used at once, without a restart",
           client.cert_file),
      flag("key-file", "", "key of --cert-file", client.key_file),
      flag("trusted-ca-file", "", "certificate authorities of clients, which must then show a certificate",
           client.trusted_ca_file),
      flag("client-cert-auth", "false", "clients must show a certificate; its common name is their user",
           client.client_cert_auth),
      flag("client-crl-file", "", "revoked certificates of clients (PEM or DER)", client.crl_file),
      flag("client-cert-allowed-hostname", "", "names or addresses of which a client's certificate must have one",
           client.allowed_hostnames),
      flag("client-cert-allowed-cn", "",
           "common names that clients may have, separated by commas; etcd has this only in its file, as allowed-cn",
           client.allowed_cns),
      flag("auto-tls", "false", "make a certificate for https client URLs if there is none", clients.is_automatic),
      flag("peer-cert-file", "",
           "certificate for https peer URLs (PEM); changed files are used at once, without a restart", peer.cert_file),
      flag("peer-key-file", "", "key of --peer-cert-file", peer.key_file),
      flag("peer-trusted-ca-file", "",
           "certificate authorities of the other members, which must then show a certificate", peer.trusted_ca_file),
      flag("peer-client-cert-auth", "false", "other members must show a certificate", peer.client_cert_auth),
      flag("peer-client-cert-file", "", "certificate shown to other members, if not --peer-cert-file",
           peer.client_cert_file),
      flag("peer-client-key-file", "", "key of --peer-client-cert-file", peer.client_key_file),
      flag("peer-crl-file", "", "revoked certificates of members (PEM or DER)", peer.crl_file),
      flag("peer-cert-allowed-cn", "", "common names that members may have, separated by commas", peer.allowed_cns),
      flag("peer-cert-allowed-hostname", "", "names or addresses of which a member's certificate must have one",
           peer.allowed_hostnames),
      Flag{"peer-skip-client-san-verification", "false", "accept any certificate of the authority for any member",
           skip_address, FlagType::boolean},
      flag("peer-auto-tls", "false", "encrypt the links between members without checking who the others are",
           peers.is_automatic),
      flag("self-signed-cert-validity", "1", "years that the certificates of --auto-tls and --peer-auto-tls are valid",
           clients.self_signed_years),
      Flag{"cipher-suites", "", "for TLS 1.2, by their IANA names, separated by commas", set_ciphers},
      Flag{"tls-min-version", "TLS1.2", "TLS1.2 or TLS1.3", set_version(client.min_version, peer.min_version)},
      Flag{"tls-max-version", "", "TLS1.2 or TLS1.3", set_version(client.max_version, peer.max_version)},
  };
}

Flags replication_flags(ReplicationOptions& options) {
  const auto is_segment_size = [&bytes = options.log_segment_bytes] { return bytes >= 8U << 20 && bytes <= 1U << 30; };
  const auto set_election_timeout = [&options](std::string_view name, std::string_view value) {
    options.is_election_timeout_given = true;
    return read_value(name, value, options.election_ms);
  };
  return {
      flag("heartbeat-interval", "100", "milliseconds between a leader's heartbeats", options.heartbeat_ms).common(),
      Flag{"election-timeout", "1000", "milliseconds of silence before an election; if not given, 250 to 1000",
           set_election_timeout}
          .common(),
      flag("pre-vote", "true", "ask for votes before starting an election", options.pre_vote),
      flag("strict-reconfig-check", "true", "refuse membership changes that could lose the quorum",
           options.strict_reconfiguration),
      flag("snapshot-catchup-entries", "250000", "log entries kept for members that are down or slow",
           options.snapshot_catchup_entries),
      flag("max-inflight-appends", "64",
           "most append messages in flight to a follower; 1: no pipelining; Quorate's own flag",
           options.max_inflight_appends)
          .at_least_one(),
      flag("max-entries-per-append", "1024", "most entries in an append message; 1: no batching; Quorate's own flag",
           options.max_entries_per_append)
          .at_least_one(),
      flag("engine", "rocksdb", "rocksdb, or memory for tests; Quorate's own flag", options.engine)
          .one_of({"rocksdb", "memory"}, "must be rocksdb or memory"),
      flag("scrub-interval", "24h", "how often all data is read to find damage; 0: never; Quorate's own flag",
           options.scrub_interval),
      flag("snapshot-bytes-per-second", "0",
           "limit for sending snapshots to other members; 0: none; Quorate's own flag",
           options.snapshot_bytes_per_second),
      flag("log-segment-bytes", "67108864", "size of a log file, 8 MiB to 1 GiB; Quorate's own flag",
           options.log_segment_bytes)
          .require(is_segment_size, "must be 8388608 (8 MiB) to 1073741824 (1 GiB)"),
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
      flag("log-level", "info", "debug, info, warn or error; panic and fatal: no lines", options.level)
          .one_of({"debug", "info", "warn", "error", "panic", "fatal"},
                  "must be debug, info, warn, error, panic or fatal")
          .common(),
      Flag{"log-format", "console on a terminal, else json", "json or console", set_format}.one_of(
          {"json", "console"}, "must be json or console"),
      flag("log-outputs", "default", "where the log goes: stderr (the default), stdout or files, separated by commas",
           options.outputs),
      flag("enable-log-rotation", "false", "replace the one file of --log-outputs when it is full", options.rotates),
      Flag{"log-rotation-config-json",
           R"({"maxsize": 100, "maxage": 0, "maxbackups": 0, "localtime": false, "compress": false})",
           "when a log file is full (megabytes), how long old ones are kept (days, number), and how", set_rotation},
  };
}

}  // namespace

Result<std::vector<InitialMember>> parse_initial_cluster(std::string_view value) {
  std::vector<InitialMember> members;
  for (const std::string_view written : split(value, ',')) {
    const std::string_view item = trim(written);
    const std::size_t equals = item.find('=');
    if (equals == std::string_view::npos || equals == 0) {
      return bad_value("initial-cluster", value,
                       "needs name=url,name=url, as in n1=http://127.0.0.1:2380,n2=http://127.0.0.1:2381");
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
  return {
      flag("name", "default", "this member's name, as in --initial-cluster", options.name).common(),
      flag("data-dir", "<name>.quorate", "the directory of this member's data", options.data_dir).common(),
      flag("wal-dir", "",
           "the directory of the write-ahead log, on a disk of its own; without it the log is in --data-dir",
           options.wal_dir),
      flag("initial-advertise-peer-urls", "http://localhost:2380", "peer URLs as the other members can reach them",
           options.advertise_peer_urls)
          .common(),
      Flag{"initial-cluster", "<name>=<peer url>", "all members: name=url,name=url", set_members}.common(),
      flag("initial-cluster-token", "etcd-cluster", "distinguishes clusters; all ids are derived from it",
           options.initial_cluster_token)
          .common(),
      flag("initial-cluster-state", "new", "new, or existing if this node was added to a running cluster",
           options.initial_cluster_state)
          .one_of({"new", "existing"},
                  "must be `new` (the cluster begins with all of --initial-cluster) or `existing` (this node joins, or "
                  "has joined, one that runs)"),
      flag("join", "",
           "client addresses of a running cluster, HOST:PORT or https://HOST:PORT, separated by commas: a node without "
           "data becomes a learner there; with authentication it needs ETCDCTL_USER; Quorate's own flag",
           options.join)
          .common(),
      flag("force-new-cluster", "false",
           "start a cluster of one with this member's data, after all others are lost for good; set it for one start; "
           "only with Raft and ZAB",
           options.force_new_cluster),
      flag("consensus", protocols::default_protocol().name(),
           "the protocol that a new cluster gets and keeps: " + protocols::names() + "; Quorate's own flag",
           options.consensus)
          .common(),
      Flag{
          "phase-1-quorum", "a majority",
          "how many members must agree to a new leader (in Paxos: answer phase 1); fixed when the cluster begins; "
          "together with --phase-2-quorum more than the number of voters; only for Paxos protocols; Quorate's own flag",
          set_quorum_size(options.phase_1_quorum)},
      Flag{"phase-2-quorum", "a majority",
           "how many members must store a value before it is committed; see --phase-1-quorum; Quorate's own flag",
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
  if constexpr (kNewestVersion == kNextVersion) {
    const auto set_version = [&options](std::string_view /*flag*/, std::string_view value) {
      options.replication.run_as_version = value == "next" ? kNextVersion : kNextVersion - 1;
      return Status();
    };
    all.push_back(Flag{"run-as-version", "next",
                       "previous or next: as which version this node runs; only in builds for tests of upgrades",
                       set_version}
                      .one_of({"previous", "next"}, "must be previous or next"));
  }
  return all;
}

}  // namespace quorate::server
