#include "zookeeper/config/config.h"

#include <algorithm>
#include <array>
#include <charconv>
#include <climits>
#include <cstdlib>
#include <filesystem>
#include <optional>
#include <sstream>
#include <utility>

#include <unistd.h>

#include "base/release.h"
#include "base/text.h"
#include "env/posix/address.h"
#include "server/config/flag_values.h"
#include "zookeeper/config/client_limits.h"
#include "zookeeper/config/java_properties.h"
#include "zookeeper/config/security.h"
#include "zookeeper/config/server_lines.h"
#include "zookeeper/config/setting_parsers.h"
#include "zookeeper/config/shell_script.h"
#include "zookeeper/config/weights.h"

namespace quorate::zookeeper {
namespace {

namespace fs = std::filesystem;

constexpr std::string_view kJavaPrefix = "zookeeper.";

/// An unsupported setting. It is refused with `reason` unless its value is `harmless` (compared case-insensitively).
struct Refused {
  std::string_view key;
  std::string_view harmless;
  std::string_view reason;
};
constexpr Refused kRefused[] = {
    {"quorum.auth.enableSasl", "false",
     "Quorate members authenticate with certificates: sslQuorum=true, with ssl.quorum.keyStore.location and "
     "ssl.quorum.trustStore.location"},
    {"DigestAuthenticationProvider.enabled", "true", "the digest scheme is always enabled"},
};

/// The peer URL of a standalone server. No other member connects to it.
server::Url any_local_port() { return server::Url{"http", posix::loopback(0).host, 0}; }

/// False if the host has no address on this machine, or the port is in use.
bool can_listen_at(const server::Url& url) { return posix::bind_error_of({url.host, url.port}) == 0; }

/// Applies the settings to the options, one by one.
class ZookeeperConfig {
 public:
  ZookeeperConfig(Properties settings, const ZookeeperOptions& options)
      : settings_(std::move(settings)), options_(options) {}

  Status apply() {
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

  [[nodiscard]] std::vector<std::string> left() const {
    std::vector<std::string> names;
    for (const auto& [name, value] : settings_) {
      names.push_back(name);
    }
    return names;
  }

 private:
  Status read_dynamic_file() {
    if (const std::optional<std::string> path = take(settings_, "dynamicConfigFile")) {
      const Result<std::string> text = read_zookeeper_file(*path);
      QUORATE_TRY(text);
      options_.zookeeper.dynamic_file = *path;
      settings_.merge(parse_properties(*text));
      settings_.erase("version");
    }
    return {};
  }

  Status refuse() {
    for (const Refused& refused : kRefused) {
      const std::optional<std::string> value = take(settings_, refused.key);
      if (value && !equals_ignore_case(*value, refused.harmless)) {
        return bad_setting(refused.key, *value, refused.reason);
      }
    }
    constexpr std::string_view kAlgorithm = "DigestAuthenticationProvider.digestAlg";
    const std::string algorithm = take(settings_, kAlgorithm).value_or("SHA1");
    return equals_ignore_case(algorithm, "SHA1") || equals_ignore_case(algorithm, "SHA-1") ||
                   equals_ignore_case(algorithm, "SHA")
               ? Status()
               : bad_setting(kAlgorithm, algorithm, "only SHA1 is supported");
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
    if (const std::optional<std::string> log = take(settings_, "dataLogDir"); log && *log != *data) {
      zookeeper.log_dir = fs::absolute(*log, ignored).lexically_normal().string();
      options_.server.member.wal_dir = (fs::path(zookeeper.log_dir) / "quorate").string();
    }
    take_property(settings_, "datadir.autocreate", zookeeper.makes_directories);
    return {};
  }

  /// Reads the server's id from the myid file. Returns nullopt if there is no such file.
  Result<std::optional<std::uint64_t>> read_own_id() const {
    const std::string path = options_.zookeeper.data_dir + "/myid";
    const Result<std::string> text = read_zookeeper_file(path);
    if (!text) {
      return std::nullopt;
    }
    const std::vector<std::string> words = copies_of(split_items(text->substr(0, text->find_first_of("\r\n"))));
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
        QUORATE_TRY(server);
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
      return bad_setting(type->first, type->second, "must be participant or observer");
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
    options_.zookeeper.listen = self.clients;
    if (self.secure_clients) {
      settings_["secureClientPort"] = std::to_string(self.secure_clients->port);
      settings_["secureClientPortAddress"] = self.secure_clients->host;
    }
    return {};
  }

  Status set_client_port() {
    std::uint16_t port = 0;
    QUORATE_TRY(take_number(settings_, "clientPort", port));
    const std::string host = take_host(settings_, "clientPortAddress");
    if (port != 0 && !options_.zookeeper.listen) {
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
        return bad_setting("quorate.reads", *reads, "must be local or linearizable");
      }
      options_.zookeeper.linearizable_reads = *reads == "linearizable";
    }
    if (const std::optional<std::string> release = take(settings_, "quorate.maxClusterVersion")) {
      const Result<Version> version = version_of_release(*release);
      if (!version) {
        return bad_setting("quorate.maxClusterVersion", *release, "must be " + version.error().text);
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

  Properties settings_;
  const ZookeeperOptions options_;
};

/// True if a script has ZooKeeper server settings.
bool has_settings(const std::string& script) {
  constexpr std::string_view kSettings[] = {"-Dzookeeper.", "-Djute.", "-Djava.security.auth.login.config",
                                            "-Djava.security.krb5.conf", "-Dreadonlymode."};
  std::istringstream lines(script);
  bool is_of_client = false;
  for (std::string line; std::getline(lines, line);) {
    if (line.substr(std::min(line.find_first_not_of(" \t"), line.size())).starts_with('#')) {
      continue;
    }
    is_of_client = line.contains("JVMFLAGS=") ? line.contains("CLIENT_JVMFLAGS=") : is_of_client;
    const auto is_in_line = [&line](std::string_view setting) { return line.contains(setting); };
    if (!is_of_client && std::ranges::any_of(kSettings, is_in_line)) {
      return true;
    }
  }
  return false;
}

/// The value that the variable `name` would have when zkServer.sh runs a script in `folder`. Returns nullopt if the
/// value cannot be determined.
std::optional<std::string> variable_of_scripts(const std::string& name, const std::string& folder) {
  static constexpr std::string_view kOfBash[] = {"PWD",     "OLDPWD", "UID",    "EUID",     "PPID",
                                                 "GROUPS",  "RANDOM", "OSTYPE", "MACHTYPE", "HOSTTYPE",
                                                 "SECONDS", "LINENO", "SHLVL"};
  if (const char* const value = std::getenv(name.c_str()); value != nullptr) {
    return value;
  }
  if (name == "ZOOCFGDIR") {
    return folder;
  }
  if (name == "HOSTNAME") {
    std::array<char, HOST_NAME_MAX + 1> host{};
    return ::gethostname(host.data(), host.size()) == 0 ? std::optional<std::string>(host.data()) : std::nullopt;
  }
  const bool is_known =
      !name.starts_with("ZOO") && !name.starts_with("BASH") && std::ranges::find(kOfBash, name) == std::end(kOfBash);
  return is_known ? std::optional(std::string()) : std::nullopt;
}

/// Returns the Java system properties to display, without secrets. Like ZooKeeper, it includes the zoo.cfg settings
/// that are not handled elsewhere as "zookeeper.*" properties.
std::vector<std::string> shown_properties(const Properties& file, Properties java) {
  constexpr std::string_view kKeptElsewhere[] = {"server.", "group.",        "weight.", "metricsProvider.",
                                                 "quorum.", "multiAddress.", "quorate."};
  constexpr std::string_view kSecrets[] = {"assword", "superDigest", "ecret", "oken"};
  for (const auto& [name, value] : file) {
    const auto begins = [&name](std::string_view start) { return name.starts_with(start); };
    if (name.contains('.') && std::ranges::none_of(kKeptElsewhere, begins)) {
      java[std::string(kJavaPrefix) + name] = value;
    }
  }
  std::vector<std::string> shown;
  for (const auto& [name, value] : java) {
    if (std::ranges::none_of(kSecrets, [&name](std::string_view part) { return name.contains(part); })) {
      shown.push_back(name + "=" + value);
    }
  }
  return shown;
}

std::optional<std::vector<server::InitialMember>> read_servers(const std::string& file) {
  server::ServerOptions server;
  ZookeeperSettings zookeeper;
  const Result<std::string> java_flags = read_java_flags(file);
  const bool is_readable = java_flags && apply_zookeeper_config(file, *java_flags, {server, zookeeper});
  return is_readable ? std::optional(server.member.initial_cluster) : std::nullopt;
}

/// True for the JVM flags that are settings, although they lack ZooKeeper's prefix.
bool is_unprefixed_setting(std::string_view name) {
  return name.starts_with(kContainerPrefix) || name == "jute.maxbuffer" || name == kJaasFile || name == kKerberosFile ||
         name == kReadOnlyMode;
}

}  // namespace

Result<std::vector<std::string>> apply_zookeeper_config(const std::string& file, std::string_view java_flags,
                                                        const ZookeeperOptions& options) {
  const Result<std::string> text = read_zookeeper_file(file);
  QUORATE_TRY(text);
  Properties settings = parse_properties(*text);
  options.zookeeper.java_properties = shown_properties(settings, parse_java_flags(java_flags));
  for (const auto& [name, value] : parse_java_flags(java_flags)) {  // zoo.cfg overrides JVM flags
    if (name.starts_with(kJavaPrefix)) {
      settings.emplace(name.substr(kJavaPrefix.size()), value);
    } else if (is_unprefixed_setting(name)) {
      settings.emplace(name, value);
    }
  }
  ZookeeperConfig config(std::move(settings), options);
  if (const Status applied = config.apply(); !applied) {
    return std::unexpected(applied.error().with_context("--zookeeper-config=" + file));
  }
  const ZookeeperSettings& zookeeper = options.zookeeper;
  options.zookeeper.config_file = file;
  options.server.member.server_file = {[file] { return read_servers(file); }, zookeeper.allows_reconfig};
  options.server.peers.plain_addresses = {
      .connects_with_tls = zookeeper.encrypts_member_links,
      .accepts_tls = zookeeper.encrypts_member_links || zookeeper.accepts_both_member_links,
      .accepts_plaintext = !zookeeper.encrypts_member_links || zookeeper.accepts_both_member_links};
  return config.left();
}

Result<std::string> read_java_flags(const std::string& config_file) {
  std::error_code ignored;
  const std::string folder = fs::absolute(config_file, ignored).lexically_normal().parent_path().string();
  const auto outer = [&folder](const std::string& name) { return variable_of_scripts(name, folder); };
  ShellVariables variables = {{"SERVER_JVMFLAGS", *outer("SERVER_JVMFLAGS")}, {"JVMFLAGS", *outer("JVMFLAGS")}};
  const bool has_flags = std::ranges::any_of(variables, [](const auto& one) { return !one.second.empty(); });
  ShellVariables before = variables;
  std::string scripts;
  bool is_understood = true;
  for (const char* name : {"zookeeper-env.sh", "java.env"}) {  // in the order of zkServer.sh
    const std::string path = (fs::path(folder) / name).string();
    const std::string script = read_zookeeper_file(path).value_or("");
    scripts += script.empty() ? "" : " . " + path + ";";
    if (std::optional<ShellVariables> after = run_assignments(script, variables, outer)) {
      variables = std::move(*after);
    } else if (has_settings(script)) {
      is_understood = false;
    }
  }
  const auto all = [](ShellVariables& flags) { return flags["SERVER_JVMFLAGS"] + " " + flags["JVMFLAGS"]; };
  if (!is_understood) {
    // At least one script is too complex to interpret. If the environment shows that the user has already sourced the
    // scripts, use the environment unchanged. Applying just the simple scripts on top could overwrite flags that the
    // complex ones set.
    if (!has_flags || !std::ranges::includes(parse_java_flags(all(before)), parse_java_flags(all(variables)))) {
      return fail(
          ErrorCode::invalid,
          "scripts next to zoo.cfg have ZooKeeper settings but contain more than assignments, and JVMFLAGS does "
          "not contain those settings; first run: set -a;" +
              scripts + " set +a");
    }
    variables = before;
  }
  return all(variables);  // if a JVM flag is given twice, the last one wins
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
