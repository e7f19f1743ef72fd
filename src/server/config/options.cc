#include "server/config/options.h"

#include <algorithm>
#include <charconv>

#include "consensus/protocols/protocols.h"
#include "env/transport.h"
#include "server/config/flag_values.h"
#include "server/config/same_place.h"
#include "server/data/unused_directory.h"

namespace quorate::server {
namespace {

Result<std::uint16_t> parse_port(std::string_view flag, std::string_view url, std::string_view digits) {
  std::uint16_t port = 0;
  const auto [end, error] = std::from_chars(digits.data(), digits.data() + digits.size(), port);
  if (error != std::errc() || end != digits.data() + digits.size()) {
    return bad_value(flag, url, "the port must be a number from 0 to 65535, as in http://127.0.0.1:2379");
  }
  return port;
}

std::string_view without_spaces(std::string_view text) {
  const std::size_t first = std::min(text.find_first_not_of(' '), text.size());
  return text.substr(first, text.find_last_not_of(' ') + 1 - first);
}

Status check_timing(const ServeOptions& options) {
  if (options.heartbeat_ms == 0) {
    return fail(ErrorCode::invalid, "--heartbeat-interval=0: must be at least 1 (milliseconds)");
  }
  if (options.election_ms / 5 < options.heartbeat_ms) {
    return fail(ErrorCode::invalid, shown_flag("election-timeout", std::to_string(options.election_ms)) +
                                        " must be at least 5 times --heartbeat-interval=" +
                                        std::to_string(options.heartbeat_ms) + " (milliseconds)");
  }
  if (options.election_ms > 50'000) {
    return fail(ErrorCode::invalid,
                shown_flag("election-timeout", std::to_string(options.election_ms)) + " is too long: at most 50000 ms");
  }
  return {};
}

/// etcd's rule: in periodic mode, a number without a unit means hours.
Result<service::AutoCompactionConfig> auto_compaction_of(const ServeOptions& options) {
  constexpr std::string_view kRetention = "auto-compaction-retention";
  constexpr std::int64_t kMostHours = 24L * 365 * 100;
  const std::string& value = options.auto_compaction_retention;
  std::int64_t count = 0;
  const char* const end = value.data() + value.size();
  const bool is_number = is_whole_number(value) && std::from_chars(value.data(), end, count).ec == std::errc();
  if (options.auto_compaction_mode == "revision") {
    return is_number ? Result<service::AutoCompactionConfig>({.revisions = count})
                     : bad_value(kRetention, value, "with --auto-compaction-mode=revision it must be a whole number");
  }
  if (options.auto_compaction_mode != "periodic") {
    return bad_value("auto-compaction-mode", options.auto_compaction_mode, "must be periodic or revision");
  }
  if (is_number && count <= kMostHours) {
    return service::AutoCompactionConfig{.period = std::chrono::hours(count)};
  }
  const auto period = parse_duration(value);
  return period ? Result<service::AutoCompactionConfig>({.period = *period})
                : bad_value(kRetention, value, "must be hours, or a duration such as 30m or 1h30m");
}

/// Unix sockets are only for clients.
Status check_peer_urls(const ServeOptions& options) {
  std::vector<Url> urls = options.listen_peer_urls;
  urls.insert(urls.end(), options.advertise_peer_urls.begin(), options.advertise_peer_urls.end());
  for (const InitialMember& member : options.initial_cluster) {
    urls.insert(urls.end(), member.peer_urls.begin(), member.peer_urls.end());
  }
  const auto found = std::ranges::find_if(urls, &Url::is_unix);
  return found == urls.end()
             ? Status()
             : fail(ErrorCode::invalid, "peer URL " + found->text() + ": members meet over TCP; use http://HOST:PORT");
}

/// TLS is never replaced by plaintext: a secure URL without a certificate is an error.
Status check_tls(const ServeOptions& options) {
  std::vector<Url> clients = options.listen_client_urls;
  for (const std::vector<Url>* more : {&options.listen_client_http_urls, &options.listen_metrics_urls}) {
    clients.insert(clients.end(), more->begin(), more->end());
  }
  const auto check = [](const std::vector<Url>& urls, bool has_certificate, std::string_view flags) {
    const auto secure = std::ranges::find_if(urls, &Url::is_secure);
    return secure == urls.end() || has_certificate
               ? Status()
               : fail(ErrorCode::invalid, secure->text() + " needs a certificate: " + std::string(flags));
  };
  QUORATE_TRY(check(clients, options.client_auto_tls || options.client_tls.has_certificate(),
                    "--cert-file and --key-file, or --auto-tls"));
  QUORATE_TRY(check(options.listen_peer_urls, options.peer_auto_tls || options.peer_tls.has_certificate(),
                    "--peer-cert-file and --peer-key-file, or --peer-auto-tls"));
  if (options.client_tls.min_version == "TLS1.3" && options.client_tls.max_version == "TLS1.2") {
    return fail(ErrorCode::invalid, "--tls-min-version=TLS1.3 is above --tls-max-version=TLS1.2");
  }
  return options.client_tls.min_version == "TLS1.3" && !options.client_tls.cipher_suites.empty()
             ? fail(ErrorCode::invalid,
                    "--cipher-suites has no effect on TLS 1.3, and --tls-min-version=TLS1.3 allows "
                    "nothing else; remove one of them")
             : Status();
}

Status check_cluster(const ServeOptions& options) {
  const auto self = std::find_if(options.initial_cluster.begin(), options.initial_cluster.end(),
                                 [&](const InitialMember& member) { return member.name == options.name; });
  if (self == options.initial_cluster.end()) {
    std::string names;
    for (const InitialMember& member : options.initial_cluster) {
      names += (names.empty() ? "" : ", ") + member.name;
    }
    return fail(ErrorCode::invalid, "--name=" + options.name + " is not in --initial-cluster, which has " + names +
                                        "; add " + options.name + "=" + join(options.advertise_peer_urls) +
                                        " to it or correct --name");
  }
  const std::string both = "--initial-cluster has " + options.name + "=" + join(self->peer_urls) +
                           " but --initial-advertise-peer-urls=" + join(options.advertise_peer_urls);
  const Result<bool> agree = are_same_places(self->peer_urls, options.advertise_peer_urls);
  if (!agree) {
    return fail(agree.error().code, both + ": " + agree.error().text);
  }
  if (!*agree) {
    return fail(ErrorCode::invalid,
                both + "; the two must agree: the same URLs, or names and addresses of the same hosts");
  }
  return {};
}

}  // namespace

std::string join(const std::vector<Url>& urls) {
  std::string text;
  for (const Url& url : urls) {
    text += (text.empty() ? "" : ",") + url.text();
  }
  return text;
}

std::string Url::address() const {
  if (is_unix()) {
    return "unix:" + host;
  }
  const bool v6 = host.find(':') != std::string::npos;
  return (v6 ? "[" + host + "]" : host) + ":" + std::to_string(port);
}

std::string Url::transport_address() const {
  return (is_secure() ? std::string(env::kTlsPrefix) : std::string()) + address();
}

std::string Url::text() const { return scheme + "://" + (is_unix() ? host : address()); }

bool Url::is_wildcard() const { return host == "0.0.0.0" || host == "::"; }

bool Url::is_loopback() const { return is_unix() || host == "localhost" || host == "::1" || host.starts_with("127."); }

Result<Url> parse_url(std::string_view flag, std::string_view text) {
  if (text.starts_with("unix:") || text.starts_with("unixs:")) {
    const std::string_view scheme = text.substr(0, text.find(':'));
    std::string_view path = text.substr(scheme.size() + 1);
    path.remove_prefix(path.starts_with("//") ? 2 : 0);
    return path.empty() ? bad_value(flag, text, "a unix socket needs a path, as in unix:///run/quorate.sock")
                        : Result<Url>(Url{std::string(scheme), std::string(path), 0});
  }
  const std::size_t scheme_end = text.find("://");
  if (scheme_end == std::string_view::npos) {
    return bad_value(flag, text, "a URL needs a scheme, as in http://127.0.0.1:2379");
  }
  Url url;
  url.scheme = text.substr(0, scheme_end);
  if (url.scheme != "http" && url.scheme != "https") {
    return bad_value(flag, text, "the scheme must be http, https or unix");
  }
  std::string_view rest = text.substr(scheme_end + 3);
  if (rest.ends_with('/')) {
    rest.remove_suffix(1);
  }
  if (rest.find_first_of("/?#") != std::string_view::npos) {
    return bad_value(flag, text, "remove the path: only scheme, host and port are allowed");
  }
  const std::size_t colon = rest.rfind(':');
  if (colon == std::string_view::npos || colon == 0) {
    return bad_value(flag, text, "a URL needs host and port, as in http://127.0.0.1:2379");
  }
  url.host = rest.substr(0, colon);
  if (url.host.starts_with('[') && url.host.ends_with(']')) {
    url.host = url.host.substr(1, url.host.size() - 2);
  }
  Result<std::uint16_t> port = parse_port(flag, text, rest.substr(colon + 1));
  if (!port) {
    return std::unexpected(port.error());
  }
  url.port = *port;
  return url;
}

Result<std::vector<Url>> parse_urls(std::string_view flag, std::string_view comma_separated) {
  std::vector<Url> urls;
  while (!comma_separated.empty()) {
    const std::size_t comma = comma_separated.find(',');
    Result<Url> url = parse_url(flag, without_spaces(comma_separated.substr(0, comma)));
    if (!url) {
      return std::unexpected(url.error());
    }
    if (std::ranges::find(urls, url->text(), &Url::text) == urls.end()) {
      urls.push_back(std::move(*url));
    }
    comma_separated = comma == std::string_view::npos ? "" : comma_separated.substr(comma + 1);
  }
  if (urls.empty()) {
    return fail(ErrorCode::invalid, "--" + std::string(flag) + " needs at least one URL");
  }
  return urls;
}

Status complete_options(ServeOptions& options) {
  const auto local = [](std::uint16_t port) { return Url{"http", "localhost", port}; };
  if (options.data_dir.empty()) {
    options.data_dir = options.name + options.data_suffix;
  }
  if (options.listen_client_urls.empty() && !options.zookeeper.data_dir.empty()) {
    options.listen_client_urls = {
        Url{"unix", options.zookeeper.data_dir + "/etcd.sock"}};  // see zookeeper/config/config.h
    options.advertise_client_urls = options.listen_client_urls;
  }
  if (options.listen_client_urls.empty()) {
    options.listen_client_urls = {local(2379)};
  } else if (options.advertise_client_urls.empty()) {
    const bool is_any = std::ranges::any_of(options.listen_client_urls, &Url::is_wildcard);
    return fail(ErrorCode::invalid,
                "--advertise-client-urls is required when --listen-client-urls is set; clients are told these URLs, "
                "for example --advertise-client-urls=" +
                    (is_any ? "http://HOST:2379, with this machine's name or address as HOST"
                            : join(options.listen_client_urls)));
  }
  if (options.listen_peer_urls.empty()) {
    options.listen_peer_urls = {local(2380)};
  }
  if (options.advertise_client_urls.empty()) {
    options.advertise_client_urls = {local(2379)};
  }
  if (options.advertise_peer_urls.empty()) {
    options.advertise_peer_urls = {local(2380)};
  }
  if (options.initial_cluster.empty()) {
    options.initial_cluster = {InitialMember{options.name, options.advertise_peer_urls}};
  }
  if (options.initial_cluster_state != "new" && options.initial_cluster_state != "existing") {
    return fail(ErrorCode::invalid, shown_flag("initial-cluster-state", options.initial_cluster_state) +
                                        ": must be `new` (the cluster begins with all of --initial-cluster) or "
                                        "`existing` (this node joins, or has joined, one that runs)");
  }
  if (const std::string objection = protocols::objection_to(options.consensus);
      !options.consensus.empty() && !objection.empty()) {
    return fail(ErrorCode::invalid, shown_flag("consensus", options.consensus) + ": " + objection);
  }
  if (!options.zookeeper_consensus.empty() &&
      protocols::find(options.zookeeper_consensus, protocols::ordered()) == nullptr) {
    return fail(ErrorCode::invalid, shown_flag("zookeeper-consensus", options.zookeeper_consensus) +
                                        ": a tree runs on " + protocols::names(protocols::ordered()));
  }
  if (options.engine != "rocksdb" && options.engine != "memory") {
    return fail(ErrorCode::invalid, shown_flag("engine", options.engine) + ": must be rocksdb or memory");
  }
  if (options.groups == 0 || options.groups > 4096) {
    return fail(ErrorCode::invalid, shown_flag("groups", std::to_string(options.groups)) + ": must be 1 to 4096");
  }
  for (const auto& [name, value] :
       {std::pair("max-inflight-appends", options.max_inflight_appends),
        std::pair("max-entries-per-append", options.max_entries_per_append),
        std::pair("max-request-bytes", options.max_request_bytes), std::pair("max-txn-ops", options.max_txn_ops)}) {
    if (value == 0) {
      return fail(ErrorCode::invalid, shown_flag(name, "0") + ": must be at least 1");
    }
  }
  const Result<service::AutoCompactionConfig> compaction = auto_compaction_of(options);
  if (!compaction) {
    return std::unexpected(compaction.error());
  }
  options.auto_compaction = *compaction;
  QUORATE_TRY(check_timing(options));
  QUORATE_TRY(check_peer_urls(options));
  QUORATE_TRY(check_tls(options));
  return has_begun(options.data_dir) ? Status() : check_cluster(options);
}

}  // namespace quorate::server
