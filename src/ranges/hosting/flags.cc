#include "ranges/hosting/flags.h"

#include <algorithm>
#include <chrono>
#include <fstream>
#include <iterator>
#include <string>
#include <vector>

#include "consensus/protocols/protocols.h"
#include "net/tls/allowed_names.h"

namespace quorate::ranges {
namespace {

constexpr std::uint64_t kSmallestRangeLimit = 1024;
constexpr std::size_t kMaxReplicas = 9;

server::Flag::Setter set_host_and_port(std::optional<server::Url>& address) {
  return [&address](std::string_view flag, std::string_view value) -> Status {
    const Result<server::Url> url = server::parse_url(flag, "http://" + std::string(value));
    if (!url || url->port == 0) {
      return server::bad_value(flag, value, "must be HOST:PORT, as in 127.0.0.1:20160");
    }
    address = *url;
    return {};
  };
}

Status complete_tikv_tls(tls::Settings& tls, const tls::Settings& of_client_port) {
  if (tls.cert_file.empty() != tls.key_file.empty()) {
    return fail(ErrorCode::invalid, "--tikv-cert-file and --tikv-key-file must be set together");
  }
  if (!tls.allowed_cns.empty() && tls.trusted_ca_file.empty()) {
    return fail(ErrorCode::invalid, "--tikv-cert-allowed-cn needs --tikv-trusted-ca-file");
  }
  if (!tls.trusted_ca_file.empty() && !tls.has_certificate()) {
    return fail(ErrorCode::invalid, "--tikv-trusted-ca-file needs --tikv-cert-file and --tikv-key-file");
  }
  tls.identifies_members = true;  // keeps the client's certificate for calls of etcd's API, without making it a user
  tls.crl_file = of_client_port.crl_file;
  tls.cipher_suites = of_client_port.cipher_suites;
  tls.min_version = of_client_port.min_version;
  tls.max_version = of_client_port.max_version;
  return {};
}

std::string authorities_in(const std::string& file) {
  std::ifstream in(file, std::ios::binary);
  return in ? std::string(std::istreambuf_iterator<char>(in), {}) : file;
}

/// Returns why the etcd client URLs would admit a client that the TiKV ports reject; empty if they would not.
/// etcd's authentication is not counted as protection, because anyone can become root while no user exists.
/// Unix sockets are skipped, because file permissions protect them.
std::string weakness_of(const server::ClientOptions& clients, const tls::Settings& tikv) {
  const tls::Settings& own = clients.tls.settings;
  std::vector<server::Url> urls = clients.listen_urls;
  urls.insert(urls.end(), clients.http_urls.begin(), clients.http_urls.end());
  std::erase_if(urls, [](const server::Url& url) { return url.is_unix(); });
  if (!tikv.needs_client_certificate() || (urls.empty() && !clients.listen_urls.empty())) {
    return {};
  }
  if (urls.empty() || !std::ranges::all_of(urls, &server::Url::is_secure)) {
    return "a client URL has no TLS";
  }
  if (own.trusted_ca_file.empty() || authorities_in(own.trusted_ca_file) != authorities_in(tikv.trusted_ca_file)) {
    return "--trusted-ca-file differs from --tikv-trusted-ca-file";
  }
  const auto is_allowed = [&tikv](const std::string& name) { return std::ranges::count(tikv.allowed_cns, name) > 0; };
  return tikv.allowed_cns.empty() || (!own.allowed_cns.empty() && std::ranges::all_of(own.allowed_cns, is_allowed))
             ? ""
             : "--client-cert-allowed-cn admits names that --tikv-cert-allowed-cn lacks";
}

/// True if the TiKV ports admit a client that the client URLs reject. With etcd's API there, such a client could also
/// pass for the user in its certificate.
bool admits_more_than(const tls::Settings& tikv, const tls::Settings& etcd) {
  if (!etcd.needs_client_certificate()) {
    return false;
  }
  const auto is_allowed = [&etcd](const std::string& name) { return std::ranges::count(etcd.allowed_cns, name) > 0; };
  if (!tikv.needs_client_certificate() || !etcd.allowed_hostnames.empty()) {
    return true;
  }
  if (authorities_in(tikv.trusted_ca_file) != authorities_in(etcd.trusted_ca_file)) {
    return true;
  }
  return !etcd.allowed_cns.empty() && (tikv.allowed_cns.empty() || !std::ranges::all_of(tikv.allowed_cns, is_allowed));
}

/// Derives the missing URLs from the peer URL, because etcd's fixed default ports do not work if several nodes share a
/// machine. The client port is the peer port minus one, like etcd's 2379 and 2380. A derived listen URL is always on
/// loopback.
void complete_ports(server::ServerOptions& server) {
  std::vector<server::Url>& advertised = server.member.advertise_peer_urls;
  const std::vector<server::InitialMember>& members = server.member.initial_cluster;
  const auto self = std::ranges::find(members, server.member.name, &server::InitialMember::name);
  if (advertised.empty() && self != members.end()) {
    advertised = self->peer_urls;
  } else if (advertised.empty() && std::ranges::none_of(server.peers.listen_urls, [](const server::Url& url) {
               return url.is_wildcard() || url.port == 0;
             })) {
    advertised = server.peers.listen_urls;
  }
  if (server.peers.listen_urls.empty() && std::ranges::all_of(advertised, &server::Url::is_loopback)) {
    server.peers.listen_urls = advertised;
  }
  server::ClientOptions& clients = server.clients;
  const bool lacks_client_urls = clients.listen_urls.empty() && clients.advertise_urls.empty();
  if (lacks_client_urls && !advertised.empty() && advertised.front().port > 1) {
    const server::Url& peer = advertised.front();
    clients.listen_urls = {
        server::Url{"http", peer.is_loopback() ? peer.host : "localhost", static_cast<std::uint16_t>(peer.port - 1)}};
  }
  if (clients.advertise_urls.empty() && std::ranges::none_of(clients.listen_urls, &server::Url::is_wildcard)) {
    clients.advertise_urls = clients.listen_urls;
  }
}

Status complete_key_space(RangesSettings& settings, server::ServerOptions& server) {
  if (!settings.listen) {
    return {};
  }
  KeySpaceOptions& options = settings.key_space;
  const server::Url advertised = settings.advertise.value_or(*settings.listen);
  if (advertised.is_wildcard()) {
    const std::string flag = options.kind == KeySpaceKind::raw ? "--tikv-raw-advertise" : "--tikv-txn-advertise";
    return fail(ErrorCode::invalid, "clients cannot connect to " + advertised.address() + ": add " + flag +
                                        "=HOST:" + std::to_string(advertised.port) +
                                        ", with this machine's name or address as HOST");
  }
  QUORATE_TRY(complete_tikv_tls(settings.tls, server.clients.tls.settings));
  if (settings.serves_etcd_api && admits_more_than(settings.tls, server.clients.tls.settings)) {
    return fail(ErrorCode::invalid,
                "--tikv-serve-etcd-api would admit clients that the client URLs reject: give --tikv-trusted-ca-file "
                "and --tikv-cert-allowed-cn the values of --trusted-ca-file and --client-cert-allowed-cn, and do not "
                "use --client-cert-allowed-hostname");
  }
  settings.listen->scheme = settings.tls.has_certificate() ? "https" : "http";

  options.address = advertised.address();
  options.cores = protocols::find("raft")->cores;
  // The size limit for merges scales with --range-max-bytes, but never exceeds its default, because requests to a range
  // block while a merge copies its keys.
  const PlacementOptions usual;
  options.placement.merge_max_bytes = std::min(
      usual.merge_max_bytes, options.placement.range_max_bytes / (usual.range_max_bytes / usual.merge_max_bytes));

  complete_ports(server);
  if (const std::string weakness = weakness_of(server.clients, settings.tls);
      !weakness.empty() && !settings.trusts_client_urls) {
    settings.operators_refusal =
        "TiKV's clients need a certificate, but " + weakness +
        ". So this member does not let `quorate range` see or change the keys. Give the client URLs the same rules, "
        "or add --tikv-trust-client-urls if they are protected in another way";
  }
  const std::vector<server::Url>& client_urls = server.clients.listen_urls;
  if (constexpr std::uint16_t kEtcdPort = 2379; client_urls.empty() && settings.listen->port == kEtcdPort) {
    return fail(ErrorCode::invalid,
                std::string(listen_flag(options.kind)) +
                    " has port 2379, which the etcd API and the admin commands use by default: choose "
                    "another port, such as 20160, or move them with --listen-client-urls");
  }
  return {};
}

}  // namespace

server::Flags ranges_flags(KeySpacesSettings& both) {
  RangesSettings& settings = both.raw;
  KeySpaceOptions& options = settings.key_space;
  PlacementOptions& placement = options.placement;
  Duration& retention = both.transactional.transactions.retention;
  server::Flags flags = {
      server::Flag{"tikv-raw-listen", "",
                   "address (HOST:PORT) to listen on for TiKV RawKV clients; must be set on all members or none",
                   set_host_and_port(settings.listen)},
      server::Flag{"tikv-raw-advertise", "",
                   "address (HOST:PORT) to advertise to RawKV clients, if different from --tikv-raw-listen",
                   set_host_and_port(settings.advertise)},
      server::Flag{
          "tikv-txn-listen", "",
          "address (HOST:PORT) to listen on for TiKV transactional clients; must be set on all members or none",
          set_host_and_port(both.transactional.listen)},
      server::Flag{"tikv-txn-advertise", "",
                   "address (HOST:PORT) to advertise to transactional clients, if different from --tikv-txn-listen",
                   set_host_and_port(both.transactional.advertise)},
      server::flag("tikv-txn-retention", "10m",
                   "how long to retain old versions, unless a client sets the safe point; 0 means that only clients "
                   "advance the safe point",
                   retention)
          .require([&retention] { return retention == Duration() || retention >= std::chrono::seconds(1); },
                   "must be 0 or at least 1s"),
      server::flag("tikv-cert-file", "",
                   "TLS certificate for the TiKV client ports; if set, these ports accept only TLS connections",
                   settings.tls.cert_file),
      server::flag("tikv-key-file", "", "private key for --tikv-cert-file", settings.tls.key_file),
      server::flag("tikv-trusted-ca-file", "",
                   "CA bundle for verifying TiKV clients; if set, clients must present a certificate",
                   settings.tls.trusted_ca_file),
      server::flag("tikv-cert-allowed-cn", "", "comma-separated common names allowed in TiKV client certificates",
                   settings.tls.allowed_cns),
      server::flag(
          "tikv-trust-client-urls", "false",
          "allow `quorate range` commands on client URLs that have weaker access control than the TiKV client ports",
          settings.trusts_client_urls),
      server::flag("tikv-serve-etcd-api", "false",
                   "serve the etcd API on the TiKV client ports too, as PD does, with etcd's users and permissions",
                   settings.serves_etcd_api),
      server::flag("range-max-bytes", "100663296",
                   "size above which a range is split; cold ranges smaller than 1/12 of this size, and than 8 MiB, are "
                   "merged",
                   placement.range_max_bytes)
          .require([&placement] { return placement.range_max_bytes >= kSmallestRangeLimit; }, "must be at least 1024"),
      server::flag("range-replicas", "3", "number of replicas per range; must be the same on all members",
                   placement.replicas)
          .require([&placement] { return placement.replicas >= 1 && placement.replicas <= kMaxReplicas; },
                   "must be 1 to 9"),
      server::flag("range-zone", "", "zone in which this node runs; each range's replicas are spread across zones",
                   options.zone)
          .label(),
      server::flag("range-dead-after", "5m", "how long a node must be unreachable before its replicas are replaced",
                   options.dead_after)
          .require([&options] { return options.dead_after >= std::chrono::seconds(1); }, "must be at least 1s"),
      server::flag("range-merge-after", "1m",
                   "how long a small range must be cold before it is merged into its left neighbor",
                   options.cold_after),
      server::flag("range-split-load", "3000",
                   "requests per second at which a range is split; 0 disables load-based splitting",
                   options.split_load),
      server::flag("range-balance", "true",
                   "rebalance and merge ranges automatically; if false, ranges are moved or merged only during a "
                   "repair or drain, or at an operator's request",
                   placement.balances),
  };
  for (server::Flag& own : flags) {
    own.description += "; Quorate only";
    own.is_critical = own.name.ends_with("-file") || own.name.ends_with("-allowed-cn");
  }
  return flags;
}

Status complete_ranges_settings(KeySpacesSettings& settings, server::ServerOptions& server) {
  auto& [raw, transactional] = settings;
  if (raw.listen && transactional.listen && raw.listen->address() == transactional.listen->address()) {
    return fail(ErrorCode::invalid,
                "--tikv-raw-listen and --tikv-txn-listen need separate ports: they serve different key spaces");
  }
  raw.key_space.host = server.host_label;
  if (const std::uint32_t split_load = raw.key_space.split_load; split_load != 0) {
    std::uint32_t& hot_load = raw.key_space.placement.hot_load;
    hot_load = std::min(hot_load, split_load - split_load / 3);  // the parts of a split must count as hot
  }
  tls::make_names_reloadable(raw.tls);
  transactional.tls = raw.tls;
  transactional.trusts_client_urls = raw.trusts_client_urls;
  transactional.serves_etcd_api = raw.serves_etcd_api;
  transactional.key_space = raw.key_space;
  transactional.key_space.kind = KeySpaceKind::transactional;
  transactional.key_space.chooses_voters = !raw.listen;
  server.replication.has_scattered_writes = raw.listen || transactional.listen;
  QUORATE_TRY(complete_key_space(raw, server));
  return complete_key_space(transactional, server);
}

Status check_new_names(const RangesSettings& settings, server::ClientOptions clients, const tls::Settings& tikv,
                       const tls::Settings& etcd) {
  if (settings.serves_etcd_api && admits_more_than(tikv, etcd)) {
    return fail(ErrorCode::invalid, "--tikv-serve-etcd-api would admit clients that the client URLs reject");
  }
  clients.tls.settings = etcd;
  const std::string weakness = weakness_of(clients, tikv);
  const bool serves_operators = settings.operators_refusal.empty() && !settings.trusts_client_urls;
  return weakness.empty() || !serves_operators
             ? Status()
             : fail(ErrorCode::invalid, weakness + ", and `quorate range` reaches the keys through the client URLs");
}

}  // namespace quorate::ranges
