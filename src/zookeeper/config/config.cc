#include "zookeeper/config/config.h"

#include <algorithm>
#include <charconv>
#include <filesystem>
#include <optional>
#include <utility>

#include "base/release.h"
#include "base/text.h"
#include "env/posix/address.h"
#include "env/posix/input/text_file.h"
#include "server/config/flag.h"
#include "server/config/flag_values.h"
#include "server/config/url_comparison.h"
#include "zookeeper/config/client_limits.h"
#include "zookeeper/config/java_options.h"
#include "zookeeper/config/java_properties.h"
#include "zookeeper/config/security.h"
#include "zookeeper/config/server_lines.h"
#include "zookeeper/config/setting_parsers.h"
#include "zookeeper/config/weights.h"

namespace quorate::zookeeper {
namespace {

namespace fs = std::filesystem;

/// These settings protect data, say where it is, or hold a version. They must not be empty or misspelled.
constexpr std::string_view kCritical[] = {
    "sessionRequireClientSASLAuth", "enforce.auth.enabled", "sslQuorum", "secureClientPort", "dynamicConfigFile",
    "quorate.maxClusterVersion",    "quorate.reads",        kJaasFile};

/// An unsupported setting. It is refused with `reason` unless its value is `harmless` (compared case-insensitively).
struct Refused {
  std::string_view key;
  std::string_view harmless;
  std::string_view reason;
};
constexpr std::string_view kUseQuorumTls =
    "Quorate members authenticate with certificates: sslQuorum=true, with ssl.quorum.keyStore.location and "
    "ssl.quorum.trustStore.location";
constexpr Refused kRefused[] = {
    {"quorum.auth.enableSasl", "false", kUseQuorumTls},
    {"quorum.auth.serverRequireSasl", "false", kUseQuorumTls},
    {"quorum.auth.learnerRequireSasl", "false", kUseQuorumTls},
    {"metricsProvider.httpsPort", "-1", "for metrics with TLS, use --listen-metrics-urls=https://HOST:PORT"},
    {"DigestAuthenticationProvider.enabled", "true", "the digest scheme is always enabled"},
};

/// The peer URL of a standalone server. No other member connects to it.
server::Url any_local_port() { return server::Url{"http", posix::loopback(0).host, 0}; }

/// False if the host has no address on this machine, or the port is in use.
bool can_listen_at(const server::Url& url) { return posix::bind_error_of({url.host, url.port}) == 0; }

bool is_same_directory(const fs::path& one, const fs::path& other) {
  std::error_code ignored;
  return one / "" == other / "" || fs::equivalent(one, other, ignored);
}

/// Applies the settings to the options, one by one.
class ZookeeperConfig {
 public:
  ZookeeperConfig(const SourcedProperties& given, const ZookeeperOptions& options)
      : given_(given.values), settings_{given.values, given.sources}, options_(options) {}

  /// Applies the settings of a zoo.cfg, or else only those that need no such file. Returns the names of the settings
  /// that have no effect. An error names the source of its setting.
  Result<std::vector<std::string>> apply(bool has_file) {
    const Status applied = has_file ? apply_all() : apply_without_file();
    QUORATE_TRY(applied);
    QUORATE_TRY(check_left());
    for (const auto& [name, value] : given_) {
      if (!settings_.contains(name)) {
        options_.zookeeper.given.push_back({name, value, settings_.sources.at(name)});
      }
    }
    std::vector<std::string> left;
    for (const auto& [name, value] : settings_) {
      left.push_back(name);
    }
    return left;
  }

 private:
  Status apply_without_file() {
    QUORATE_TRY(refuse());
    QUORATE_TRY(apply_zookeeper_authentication(settings_, options_));
    QUORATE_TRY(apply_zookeeper_limits(settings_, options_));
    return set_permissions();
  }

  Status apply_all() {
    QUORATE_TRY(read_dynamic_file());
    QUORATE_TRY(refuse());
    QUORATE_TRY(set_directories());
    QUORATE_TRY(set_servers());
    QUORATE_TRY(apply_zookeeper_security(settings_, options_));
    QUORATE_TRY(set_client_port());
    QUORATE_TRY(set_times());
    QUORATE_TRY(apply_zookeeper_limits(settings_, options_));
    QUORATE_TRY(set_permissions());
    QUORATE_TRY(set_admin_server());
    return set_metrics_port();
  }

  /// Fails if a setting without effect was meant to be a critical one.
  Status check_left() const {
    for (const auto& [name, value] : settings_) {
      const std::string_view bare =
          std::string_view(name).substr(name.starts_with(kJavaPrefix) ? kJavaPrefix.size() : 0);
      for (const std::string_view critical : kCritical) {
        if (server::is_misspelling(bare, critical) && !given_.contains(critical) &&
            !equals_ignore_case(value, "false")) {
          return bad_setting(settings_, name, value,
                             "there is no such setting; correct it to " + std::string(critical) + ", or remove it");
        }
      }
    }
    return {};
  }

  Status read_dynamic_file() {
    if (const auto found = settings_.find("dynamicConfigFile"); found != settings_.end() && !found->second.empty()) {
      const std::string path = *take(settings_, "dynamicConfigFile");
      const Result<std::string> text = posix::read_text_file(path);
      if (!text) {
        return bad_setting(settings_, "dynamicConfigFile", path, text.error().text);
      }
      options_.zookeeper.dynamic_file = path;
      SourcedProperties dynamic = parse_sourced_properties(*text, path);
      dynamic.values.erase("version");
      settings_.insert(dynamic.values.begin(), dynamic.values.end());
      given_.merge(dynamic.values);
      settings_.sources.merge(dynamic.sources);
    }
    return {};
  }

  Status refuse() {
    for (const auto& [name, value] : settings_) {
      if (value.empty() && std::ranges::count(kCritical, name) > 0) {
        return bad_setting(settings_, name, value, "the value is empty; give one, or omit the setting");
      }
    }
    for (const Refused& refused : kRefused) {
      const std::optional<std::string> value = take(settings_, refused.key);
      if (value && !equals_ignore_case(*value, refused.harmless)) {
        return bad_setting(settings_, refused.key, *value, refused.reason);
      }
    }
    constexpr std::string_view kAlgorithm = "DigestAuthenticationProvider.digestAlg";
    const std::string algorithm = take(settings_, kAlgorithm).value_or("SHA1");
    return equals_ignore_case(algorithm, "SHA1") || equals_ignore_case(algorithm, "SHA-1") ||
                   equals_ignore_case(algorithm, "SHA")
               ? Status()
               : bad_setting(settings_, kAlgorithm, algorithm, "only SHA1 is supported");
  }

  Status set_directories() {
    ZookeeperSettings& zookeeper = options_.zookeeper;
    const std::optional<std::string> data = take(settings_, "dataDir");
    if (!data) {
      return fail(ErrorCode::invalid, "dataDir is missing");
    }
    std::error_code ignored;
    zookeeper.data_dir = fs::absolute(*data, ignored).lexically_normal().string();
    options_.server.member.data_dir = (fs::path(zookeeper.data_dir) / "quorate").string();
    const fs::path log = fs::absolute(take(settings_, "dataLogDir").value_or(*data), ignored).lexically_normal();
    if (!is_same_directory(log, zookeeper.data_dir)) {
      zookeeper.log_dir = log.string();
      options_.server.member.wal_dir = (log / "quorate").string();
    }
    take_property(settings_, "datadir.autocreate", zookeeper.makes_directories);
    return {};
  }

  /// Reads the server's id from the myid file. Returns nullopt if there is no such file.
  Result<std::optional<std::uint64_t>> read_own_id() const {
    const std::string path = options_.zookeeper.data_dir + "/myid";
    const Result<std::string> text = posix::read_text_file(path);
    if (!text && text.error().code == ErrorCode::not_found) {
      return std::nullopt;
    }
    QUORATE_TRY(text);
    const std::vector<std::string> words = copies_of(split_items(text->substr(0, text->find('\n'))));
    std::uint64_t id = 0;
    if (words.size() != 1 || !server::is_whole_number(words[0]) ||
        std::from_chars(words[0].data(), words[0].data() + words[0].size(), id).ec != std::errc()) {
      return fail(ErrorCode::invalid, "'" + path + "' must contain one number: the N of this member's server.N line");
    }
    return id;
  }

  Result<std::vector<ZookeeperServer>> take_servers() {
    std::vector<std::pair<ZookeeperServer, std::string>> servers;
    for (const auto& [key, value] : settings_) {
      if (key.starts_with("server.")) {
        Result<ZookeeperServer> server = parse_zookeeper_server(key, value);
        if (!server) {
          return std::unexpected(server.error().with_context(settings_.sources.at(key)));
        }
        servers.emplace_back(std::move(*server), key + "=" + value);
      }
    }
    std::erase_if(settings_, [](const auto& setting) { return setting.first.starts_with("server."); });
    std::ranges::sort(servers, {}, [](const auto& server) { return server.first.id; });
    std::vector<ZookeeperServer> sorted;
    for (auto& [server, line] : servers) {
      options_.zookeeper.server_lines.push_back(std::move(line));
      sorted.push_back(std::move(server));
    }
    QUORATE_TRY(take_weights(settings_, sorted));
    return sorted;
  }

  Status set_servers() {
    const Result<std::vector<ZookeeperServer>> servers = take_servers();
    QUORATE_TRY(servers);
    const Result<std::optional<std::uint64_t>> own_id =
        servers->empty() ? std::optional<std::uint64_t>() : read_own_id();
    QUORATE_TRY(own_id);
    QUORATE_TRY(take_switch(settings_, "standaloneEnabled", options_.zookeeper.allows_standalone));
    if (servers->size() == 1 && servers->front().votes && options_.zookeeper.allows_standalone) {
      return use_single_line(servers->front(), *own_id);
    }
    if (servers->empty()) {
      options_.server.peers.listen_urls = options_.server.member.advertise_peer_urls = {any_local_port()};
      return {};
    }
    if (!*own_id && servers->size() > 1) {
      return fail(ErrorCode::invalid, "'" + options_.zookeeper.data_dir +
                                          "/myid' is missing: it must contain the N of this member's server.N line");
    }
    const std::uint64_t id = own_id->value_or(servers->front().id);
    const auto self = std::ranges::find(*servers, id, &ZookeeperServer::id);
    if (self == servers->end()) {
      return fail(ErrorCode::invalid, "myid is " + std::to_string(id) + ", but there is no line server." +
                                          std::to_string(id) + "=HOST:2888:3888");
    }
    if (std::ranges::none_of(*servers, &ZookeeperServer::votes)) {
      return fail(ErrorCode::invalid, "all servers are observers; at least one must be a participant");
    }
    QUORATE_TRY(take_peer_type(self->votes));
    options_.zookeeper.own_id = id;
    options_.zookeeper.election_port = self->election_port;
    return use_servers(*servers, *self);
  }

  /// Handles a zoo.cfg with a single server line. ZooKeeper would run standalone and ignore the line. Quorate uses the
  /// line if possible, so that other servers can join later. An unusable line stays in the settings, so that it is
  /// listed in the warning about ignored settings.
  Status use_single_line(ZookeeperServer server, std::optional<std::uint64_t> own_id) {
    const std::string key = "server." + std::to_string(server.id);
    if (own_id.value_or(server.id) != server.id) {
      settings_[key] = "";
      options_.zookeeper.server_lines.clear();
      options_.server.peers.listen_urls = options_.server.member.advertise_peer_urls = {any_local_port()};
      return {};
    }
    if (!own_id && settings_.contains("clientPort")) {
      // Without a myid file, ZooKeeper uses clientPort and ignores the client address in the server.N line.
      server.clients.reset();
    }
    QUORATE_TRY(take_peer_type(true));
    options_.zookeeper.own_id = server.id;
    options_.zookeeper.election_port = server.election_port;
    QUORATE_TRY(use_servers({server}, server));
    if (!std::ranges::all_of(options_.server.peers.listen_urls, can_listen_at)) {
      settings_[key] = "";
      // Listen on any local port instead. The member keeps its name and advertised address, for later starts.
      options_.server.peers.listen_urls = {any_local_port()};
    }
    return {};
  }

  /// Checks the `peerType` setting. As in ZooKeeper, the server line takes precedence; a conflict causes a warning.
  Status take_peer_type(bool votes) {
    const auto type = settings_.find("peerType");
    if (type == settings_.end()) {
      return {};
    }
    const bool is_observer = equals_ignore_case(type->second, "observer");
    if (!is_observer && !equals_ignore_case(type->second, "participant")) {
      return bad_setting(settings_, type->first, type->second, "must be participant or observer");
    }
    if (is_observer != votes) {
      settings_.erase(type);
    }
    return {};
  }

  Status use_servers(const std::vector<ZookeeperServer>& servers, const ZookeeperServer& self) {
    const auto name_of = [](const ZookeeperServer& server) { return "server." + std::to_string(server.id); };
    options_.server.member.name = name_of(self);
    options_.server.member.initial_cluster.clear();
    for (const ZookeeperServer& server : servers) {
      options_.server.member.initial_cluster.push_back(
          {name_of(server), server.peer_urls, server.votes, server.weight_group, server.weight});
    }
    options_.server.member.advertise_peer_urls = options_.server.peers.listen_urls = self.peer_urls;
    bool listens_everywhere = false;
    QUORATE_TRY(take_switch(settings_, "quorumListenOnAllIPs", listens_everywhere));
    if (listens_everywhere) {
      for (server::Url& url : options_.server.peers.listen_urls) {
        url.host = "0.0.0.0";
      }
    }
    QUORATE_TRY(use_address_of_line("clientPort", self.clients));
    return use_address_of_line("secureClientPort", self.secure_clients);
  }

  /// Replaces the settings `key` and `key`Address by the address in this server's line. As in ZooKeeper, they must
  /// agree.
  Status use_address_of_line(const std::string& key, const std::optional<server::Url>& of_line) {
    if (!of_line) {
      return {};
    }
    const std::string host_key = key + "Address";
    server::Url own{of_line->scheme, take_host(settings_, host_key), of_line->port};
    QUORATE_TRY(take_number(settings_, key, own.port));
    const std::string conflict = "this server's line has the address " + of_line->address() + "; keep one of them";
    if (own.port != of_line->port) {
      return bad_setting(settings_, key, std::to_string(own.port), conflict);
    }
    if (!own.is_wildcard() && !server::is_same_address(own, *of_line).value_or(false)) {
      return bad_setting(settings_, host_key, own.host, conflict);
    }
    settings_[key] = std::to_string(of_line->port);
    settings_[host_key] = of_line->host;
    return {};
  }

  Status set_client_port() {
    std::uint16_t port = 0;
    QUORATE_TRY(take_number(settings_, "clientPort", port));
    const std::string host = take_host(settings_, "clientPortAddress");
    if (port != 0) {
      options_.zookeeper.listen = server::Url{"http", host, port};
    }
    return options_.zookeeper.listen || options_.zookeeper.secure_listen
               ? Status()
               : fail(ErrorCode::invalid, "clientPort is missing");
  }

  Status set_times() {
    ZookeeperSettings& zookeeper = options_.zookeeper;
    std::int32_t tick = 3000;  // the default if the file has no tickTime; the sample file has 2000
    std::int64_t shortest = -1;
    std::int64_t longest = -1;
    QUORATE_TRY(take_number(settings_, "tickTime", tick));
    QUORATE_TRY(take_number(settings_, "minSessionTimeout", shortest));
    QUORATE_TRY(take_number(settings_, "maxSessionTimeout", longest));
    shortest = shortest < 0 ? kMinSessionTimeoutTicks * std::int64_t{tick} : shortest;
    longest = longest < 0 ? kMaxSessionTimeoutTicks * std::int64_t{tick} : longest;
    constexpr std::int64_t kMax = INT32_MAX;
    if (tick <= 0 || longest > kMax || shortest > longest) {
      return fail(ErrorCode::invalid, "tickTime=" + std::to_string(tick) + ", minSessionTimeout=" +
                                          std::to_string(shortest) + ", maxSessionTimeout=" + std::to_string(longest) +
                                          ": must be milliseconds, the minimum below the maximum");
    }
    zookeeper.tick_time = std::chrono::milliseconds(tick);
    zookeeper.min_session_timeout = std::chrono::milliseconds(shortest);
    zookeeper.max_session_timeout = std::chrono::milliseconds(longest);
    for (const auto& [key, shown] : {std::pair("initLimit", &zookeeper.init_limit),  // no effect; only shown by `conf`
                                     std::pair("syncLimit", &zookeeper.sync_limit)}) {
      const auto found = settings_.find(key);
      *shown = found == settings_.end() ? "" : found->second;
    }
    return {};
  }

  Status set_permissions() {
    ZookeeperSettings& zookeeper = options_.zookeeper;
    if (const std::optional<std::string> words = take(settings_, "4lw.commands.whitelist")) {
      options_.zookeeper.allowed_words = copies_of(split_items(*words));
    }
    QUORATE_TRY(take_switch(settings_, "reconfigEnabled", zookeeper.allows_reconfig));
    take_property(settings_, kReadOnlyMode, zookeeper.serves_read_only);
    take_property(settings_, "extendedTypesEnabled", zookeeper.allows_ttl);
    take_property(settings_, "enforceQuota", zookeeper.enforces_quota);
    take_property(settings_, "audit.enable", zookeeper.writes_audit_log);
    if (const auto skips = settings_.find("skipACL"); skips != settings_.end()) {
      zookeeper.skips_acl = skips->second == "yes";  // ZooKeeper accepts only "yes" here
      if (zookeeper.skips_acl || skips->second == "no") {
        settings_.erase(skips);
      }
    }
    if (const std::optional<std::string> reads = take(settings_, "quorate.reads")) {
      if (*reads != "linearizable" && *reads != "local") {
        return bad_setting(settings_, "quorate.reads", *reads, "must be local or linearizable");
      }
      options_.zookeeper.linearizable_reads = *reads == "linearizable";
    }
    if (const std::optional<std::string> release = take(settings_, "quorate.maxClusterVersion")) {
      const Result<Version> version = version_of_release(*release);
      if (!version) {
        return bad_setting(settings_, "quorate.maxClusterVersion", *release, "must be " + version.error().text);
      }
      options_.server.replication.max_cluster_version = *version;
    }
    return {};
  }

  /// ZooKeeper 3.9 always has an admin server, at port 8080. Here it is off by default, as in ZooKeeper 3.10 and later.
  Status set_admin_server() {
    constexpr std::uint16_t kPort = 8080;
    std::int64_t port = 0;
    take_property(settings_, "admin.serverPort", port, 0, UINT16_MAX);
    bool is_wanted = port != 0;
    take_property(settings_, "admin.enableServer", is_wanted);
    const std::string host = take_host(settings_, "admin.serverAddress");
    options_.zookeeper.admin_url = take(settings_, "admin.commandURL").value_or("/commands");
    take_property(settings_, "admin.snapshot.enabled", options_.zookeeper.sends_snapshots);
    if (!is_wanted) {
      return {};
    }
    for (const std::string_view key : {"admin.forceHttps", "admin.needClientAuth"}) {
      QUORATE_TRY(refuse_property(settings_, key,
                                  "the admin server has no TLS; it may listen on 127.0.0.1: admin.serverAddress"));
    }
    options_.zookeeper.admin_listen = server::Url{"http", host, port == 0 ? kPort : static_cast<std::uint16_t>(port)};
    return {};
  }

  Status set_metrics_port() {
    const auto provider = settings_.find("metricsProvider.className");
    if (provider == settings_.end() || provider->second.find("Prometheus") == std::string::npos) {
      return {};
    }
    settings_.erase(provider);
    std::uint16_t port = 7000;
    const std::string host = take_host(settings_, "metricsProvider.httpHost");
    QUORATE_TRY(take_number(settings_, "metricsProvider.httpPort", port));
    options_.server.clients.metrics_urls = {server::Url{"http", host, port}};
    return {};
  }

  Properties given_;
  PendingSettings settings_;
  const ZookeeperOptions options_;
};

/// The JVM's system properties. Like ZooKeeper, this adds the settings of zoo.cfg, with ZooKeeper's prefix.
Properties system_properties(const Properties& file, Properties java) {
  for (const auto& [name, value] : file) {
    java[std::string(kJavaPrefix) + name] = value;
  }
  return java;
}

/// Returns the system properties to display, without secrets, and without the settings that ZooKeeper keeps elsewhere.
std::vector<std::string> shown_properties(Properties file, const Properties& java) {
  static constexpr std::string_view kKeptElsewhere[] = {"server.", "group.",        "weight.", "metricsProvider.",
                                                        "quorum.", "multiAddress.", "quorate."};
  constexpr std::string_view kSecrets[] = {"assword", "superDigest", "ecret", "oken"};
  std::erase_if(file, [](const auto& setting) {
    const auto begins = [&setting](std::string_view start) { return setting.first.starts_with(start); };
    return !setting.first.contains('.') || std::ranges::any_of(kKeptElsewhere, begins);
  });
  std::vector<std::string> shown;
  for (const auto& [name, value] : system_properties(file, java)) {
    if (std::ranges::none_of(kSecrets, [&name](std::string_view part) { return name.contains(part); })) {
      shown.push_back(name + "=" + value);
    }
  }
  return shown;
}

/// Adds Java's options to the settings of `config_file`, which override them. The path may be empty.
Result<SourcedProperties> with_java_options(const std::string& config_file, SourcedProperties settings,
                                            ZookeeperSettings& zookeeper) {
  const Result<SourcedProperties> java = read_java_options(config_file, settings.values);
  QUORATE_TRY(java);
  zookeeper.java_properties = shown_properties(settings.values, java->values);
  zookeeper.system_properties = system_properties(settings.values, java->values);
  for (const auto& [name, value] : java->values) {
    const std::string key = name.substr(name.starts_with(kJavaPrefix) ? kJavaPrefix.size() : 0);
    if (is_zookeeper_property(name) && !settings.values.contains(key)) {
      settings.set(key, value, java->sources.at(name));
    }
  }
  return settings;
}

std::optional<std::vector<server::InitialMember>> read_servers(const std::string& file) {
  server::ServerOptions server;
  ZookeeperSettings zookeeper;
  return apply_zookeeper_config(file, {server, zookeeper}) ? std::optional(server.member.initial_cluster)
                                                           : std::nullopt;
}

}  // namespace

Result<std::vector<std::string>> apply_zookeeper_config(const std::string& file, const ZookeeperOptions& options) {
  const Result<std::string> text = posix::read_text_file(file);
  QUORATE_TRY(text);
  ZookeeperSettings& zookeeper = options.zookeeper;
  const Result<SourcedProperties> settings = with_java_options(file, parse_sourced_properties(*text, file), zookeeper);
  QUORATE_TRY(settings);
  const Result<std::vector<std::string>> idle = ZookeeperConfig(*settings, options).apply(true);
  if (!idle) {
    const bool has_source = idle.error().context_bytes > 0;
    return has_source ? idle : std::unexpected(idle.error().with_context("--zookeeper-config=" + file));
  }
  zookeeper.config_file = file;
  options.server.member.server_file = {[file] { return read_servers(file); }, zookeeper.allows_reconfig};
  options.server.peers.plain_addresses = {
      .connects_with_tls = zookeeper.encrypts_member_links,
      .accepts_tls = zookeeper.encrypts_member_links || zookeeper.accepts_both_member_links,
      .accepts_plaintext = !zookeeper.encrypts_member_links || zookeeper.accepts_both_member_links};
  return idle;
}

Result<std::vector<std::string>> apply_java_options(const ZookeeperOptions& options) {
  ZookeeperSettings& zookeeper = options.zookeeper;
  Result<SourcedProperties> settings = with_java_options("", {}, zookeeper);
  QUORATE_TRY(settings);
  const ZookeeperSettings usual;
  const std::pair<std::string_view, bool> has_flag[] = {
      {kJaasFile, zookeeper.jaas_file != usual.jaas_file},
      {"4lw.commands.whitelist", zookeeper.allowed_words != usual.allowed_words},
      {"maxClientCnxns", zookeeper.connections_per_address != usual.connections_per_address},
      {"quorate.reads", zookeeper.linearizable_reads},
      {"quorate.maxClusterVersion", options.server.replication.max_cluster_version != 0}};
  for (const auto& [key, is_overridden] : has_flag) {
    if (is_overridden) {
      settings->values.erase(std::string(key));
    }
  }
  return ZookeeperConfig(*settings, options).apply(false);
}

Status make_zookeeper_directories(const ZookeeperSettings& zookeeper) {
  for (const std::string& directory : {zookeeper.data_dir, zookeeper.log_dir}) {
    std::error_code error;
    const bool must_create = !directory.empty() && zookeeper.makes_directories;
    if (must_create && !fs::create_directories(directory, error) && error) {
      return fail(ErrorCode::io, "cannot create '" + directory + "': " + error.message());
    }
  }
  return {};
}

}  // namespace quorate::zookeeper
