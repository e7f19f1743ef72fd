#include "zookeeper/hosting/service.h"

#include <algorithm>
#include <charconv>
#include <chrono>
#include <string>
#include <utility>

#include "base/name_list.h"
#include "env/posix/tcp_transport.h"
#include "server/config/node_config.h"
#include "server/listen/client_listener.h"
#include "server/listen/client_port.h"
#include "server/listen/no_calls.h"
#include "server/listen/tls_setup.h"
#include "server/logging/line_limit.h"
#include "zookeeper/api/admin/server.h"
#include "zookeeper/api/front_end.h"
#include "zookeeper/api/server_metrics.h"
#include "zookeeper/config/java_logins.h"
#include "zookeeper/config/protocol.h"
#include "zookeeper/config/servers.h"
#include "zookeeper/hosting/audit.h"
#include "zookeeper/hosting/dynamic_file.h"
#include "zookeeper/hosting/facts.h"
#include "zookeeper/hosting/first_start.h"
#include "zookeeper/hosting/kerberos_thread.h"
#include "zookeeper/hosting/metrics.h"

namespace quorate::server {
namespace {

/// The version that `srvr` and `envi` report. Clients parse it, including the date.
constexpr std::string_view kZookeeperVersion = "3.9.5-quorate, built on 2026-02-11 20:18 UTC";

service::ZnodeConfig znode_config_of(const NodeContext& node, const service::ServicePlace& place) {
  service::ZnodeConfig config;
  static_cast<service::ServiceConfig&>(config) = place.config;
  const ZookeeperSettings& settings = node.options.zookeeper;
  constexpr std::size_t kIdentities = 64U << 10;  // go with each write; see zookeeper/api/connection.cc
  config.max_request_bytes = settings.max_request_bytes + kIdentities;
  config.min_session_timeout = settings.min_session_timeout;
  config.max_session_timeout = settings.max_session_timeout;
  config.clean_interval = settings.container_interval;
  config.max_cleaned = static_cast<std::size_t>(std::max<std::int64_t>(
      1, settings.containers_per_minute * settings.container_interval / std::chrono::minutes(1)));
  config.unused_container_time = settings.unused_container_time;
  config.allows_ttl = settings.allows_ttl;
  config.enforces_quota = settings.enforces_quota;
  config.skips_acl = settings.skips_acl;
  if (settings.serves_read_only) {
    config.read_only_after = std::max<Duration>(std::chrono::seconds(2), settings.tick_time);  // as ZooKeeper
  }
  config.linearizable_reads = node.options.zookeeper_linearizable_reads;
  config.lists_single_server = !settings.allows_standalone;
  config.announces_client_address = settings.data_dir.empty();  // else zoo.cfg decides
  if (settings.writes_audit_log) {
    config.on_ephemeral_deleted = [&log = node.log](std::int64_t session, std::int64_t zxid, ByteView path) {
      write_audit_line(log, session, {}, zxid,
                       {.operation = "ephemeralZNodeDeletionOnSessionCloseOrExpire", .path = std::string(path)});
    };
  }
  config.on_quota_exceeded = [&node, lines = LineLimit(1)](const znode::ExceededQuota& quota) mutable {
    if (const std::optional<std::uint64_t> left_out = lines.admit(node.home.loop->now())) {
      node.log.warn("a quota of ZooKeeper's tree is exceeded", {{"znode", quota.path},
                                                                {"usage", znode::Quotas::usage_text(quota.usage)},
                                                                {"soft-limit", znode::Quotas::usage_text(quota.limit)},
                                                                {"left-out", std::to_string(*left_out)}});
    }
  };
  return config;
}

/// The N of the name server.N that the member has published. Before its first start, that of the line with its address.
std::optional<std::uint64_t> find_server_id(const NodeContext& node, NodeId member, const std::string& address) {
  constexpr std::string_view kPrefix = "server.";
  std::string name =
      member == node.identity.self ? node.options.name : node.roster.members().published_name(member).value_or("");
  if (name.empty()) {
    const node::ServerList servers = read_server_list(node.options);
    const node::ListedServer* const listed = node::find_by_url(servers, address);
    name = listed == nullptr ? "" : listed->name;
  }
  std::uint64_t id = 0;
  const bool has_number =
      name.starts_with(kPrefix) &&
      std::from_chars(name.data() + kPrefix.size(), name.data() + name.size(), id).ec == std::errc();
  return has_number ? std::optional(id) : std::nullopt;
}

}  // namespace

struct ZookeeperService::FrontEnd {
  FrontEnd(service::ZnodeService& tree, const NodeContext& node, GroupId group, Duration recovery,
           zookeeper::FrontEndConfig config)
      : facts(node, group, tree, recovery),
        loop(*node.home.loop),
        protocol(tree, facts, loop, std::move(config)),
        clients([this](rpc::Output& output) { return protocol.accept(output); }, loop, loop,
                node.options.zookeeper.max_connections),
        transport(std::make_unique<env_posix::TcpTransport>(loop)) {}

  const ZookeeperFacts facts;
  env_posix::EventLoop& loop;
  zookeeper::FrontEnd protocol;
  std::unique_ptr<tls::TlsTransport> tls;  ///< outlives the connections; null: there is no port with TLS
  ClientListener clients;
  std::unique_ptr<env_posix::TcpTransport> transport;  ///< null: accepts no more connections
  ZookeeperMetrics metrics;
  NoCalls no_calls;
  std::unique_ptr<zookeeper::AdminServer> admin;  ///< null, like its port: there is none
  std::unique_ptr<ClientPort> admin_port;
  std::unique_ptr<DynamicFile> dynamic_file;  ///< null: there is none, or clients cannot change the servers
};

ZookeeperService::ZookeeperService(const NodeContext& node) : node_(node) {}
ZookeeperService::~ZookeeperService() = default;

Status ZookeeperService::open_groups() {
  const Result<const consensus::Protocol*> protocol =
      choose_zookeeper_protocol(node_.options.zookeeper_consensus, node_.host.absent_groups());
  if (!protocol) {
    return std::unexpected(protocol.error());
  }
  QUORATE_TRY(check_weights_fit(**protocol, node_.identity));
  group_ = zookeeper_group_of(**protocol);
  const service::ServicePlace place = place_of(node_, group_, **protocol);
  quorum_sizes_ = place.config.quorum_sizes;
  service::ZnodeConfig config = znode_config_of(node_, place);
  config.entropy = &entropy_;
  config.hash_key = {entropy_.next(), entropy_.next()};
  for (const std::string& line : node_.options.zookeeper.server_lines) {
    const std::size_t equals = line.find('=');
    if (const auto server = parse_zookeeper_server(line.substr(0, equals), line.substr(equals + 1))) {
      if (server->clients) {
        config.client_addresses[server->peer_urls.front().address()] = server->clients->address();
      }
      config.announces_client_address |= server->id == node_.options.zookeeper.own_id && server->clients;
    }
  }
  if (!node_.options.zookeeper_config.empty()) {
    config.find_server_id = [this](NodeId member, const std::string& address) {
      return find_server_id(node_, member, address);
    };
  }
  if (node_.options.zookeeper.allows_reconfig) {
    config.members = &node_.roster.members();
  }
  const ServeOptions& options = node_.options;
  config.client_address =
      (options.zookeeper_listen ? options.zookeeper_listen : options.zookeeper_secure_listen)->address();
  tree_ = service::ZnodeService::make(config, place);
  const std::vector<quorum::VoterWeight>& weights = node_.identity.weights;
  if (!weights.empty()) {
    node_.log.info("ZooKeeper's tree was founded with weights", {{"weights", weights_text(node_.identity)}});
  }
  const Instant began = node_.home.loop->now();
  const Status added = add_group(node_, "zookeeper", place, **protocol, *tree_, weights);
  recovery_ = node_.home.loop->now() - began;
  return added;
}

Status ZookeeperService::open_front_end() {
  zookeeper::FrontEndConfig config;
  config.version = kZookeeperVersion;
  config.allowed_words = node_.options.zookeeper_words;
  if (node_.options.zookeeper.serves_read_only) {
    config.allowed_words.emplace_back("isro");  // clients that may read only look for a better server with it
  }
  config.max_frame_bytes = node_.options.zookeeper.max_request_bytes;
  config.max_connections_per_address = node_.options.zookeeper_connections_per_address;
  const ZookeeperSettings& settings = node_.options.zookeeper;
  config.max_outstanding_requests = settings.max_outstanding_requests;
  config.connection_throttle = settings.connection_throttle;
  config.request_throttle = settings.request_throttle;
  config.super_users = settings.super_users;
  config.keeps_failed_sasl_clients = settings.keeps_failed_sasl_clients;
  config.required_schemes = settings.required_schemes;
  config.time_to_connect = settings.time_to_connect;
  config.knows_key_scheme = settings.has_key_provider;
  if (settings.has_ensemble_provider) {
    config.ensemble_names = settings.ensemble_names;
  }
  QUORATE_TRY(read_logins(config));
  config.on_failed_login = [this](std::string_view client, std::string_view why) {
    node_.log.warn("a ZooKeeper client could not log in",
                   {{"client", std::string(client)}, {"error", std::string(why)}});
  };
  if (settings.writes_audit_log) {
    config.on_change = [this](std::int64_t session, const std::vector<znode::Identity>& who, std::int64_t zxid,
                              const zookeeper::AuditEvent& event) {
      write_audit_line(node_.log, session, who, zxid, event);
    };
  }
  config.on_too_many_connections = [this](std::string_view address, std::size_t limit) {
    node_.log.warn("too many connections of ZooKeeper clients from one address; further ones are closed",
                   {{"address", std::string(address)},
                    {"limit", std::to_string(limit)},
                    {"next", "--zookeeper-max-client-cnxns, or maxClientCnxns in zoo.cfg"}});
  };
  config.on_broken_connection = [this, lines = LineLimit(1)](const zookeeper::BrokenConnection& broken) mutable {
    BrokenConnections& counted = broken_[broken.reason];
    counted = {.count = counted.count + 1,
               .last_client = std::string(broken.client.substr(0, broken.client.rfind(':'))),
               .last_bytes = broken.bytes,
               .limit = broken.limit};
    if (const std::optional<std::uint64_t> left_out = lines.admit(node_.home.loop->now())) {
      node_.log.warn("the connection of a ZooKeeper client ended", {{"client", std::string(broken.client)},
                                                                    {"reason", std::string(broken.reason)},
                                                                    {"bytes", std::to_string(broken.bytes)},
                                                                    {"limit", std::to_string(broken.limit)},
                                                                    {"left-out", std::to_string(*left_out)}});
    }
  };
  front_end_ = std::make_unique<FrontEnd>(*tree_, node_, group_, recovery_, std::move(config));
  if (settings.allows_reconfig && !settings.dynamic_file.empty() && !node_.options.force_new_cluster) {
    front_end_->dynamic_file = std::make_unique<DynamicFile>(settings, *tree_, *node_.home.loop, node_.log);
  }
  const std::optional<Url>& plain = node_.options.zookeeper_listen;
  const std::optional<Url>& secure = node_.options.zookeeper_secure_listen;
  const bool is_one_port = plain && secure && plain->address() == secure->address();
  if (secure || settings.unifies_ports) {
    QUORATE_TRY(open_tls());
  }
  if (plain) {
    QUORATE_TRY(settings.unifies_ports || is_one_port
                    ? front_end_->tls->listen_for_both(plain->address(), front_end_->clients)
                    : front_end_->transport->listen(plain->address(), front_end_->clients));
    node_.log.info("listening", {{"service", "zookeeper"}, {"clients", plain->address()}});
  }
  if (secure && !is_one_port) {
    QUORATE_TRY(front_end_->tls->listen(secure->transport_address(), front_end_->clients));
    node_.log.info("listening", {{"service", "zookeeper"}, {"clients with TLS", secure->address()}});
  }
  return node_.options.zookeeper_admin_listen ? open_admin_server(*node_.options.zookeeper_admin_listen) : Status();
}

Status ZookeeperService::read_logins(zookeeper::FrontEndConfig& config) {
  const std::string& file = node_.options.zookeeper_logins;
  const ZookeeperSettings& settings = node_.options.zookeeper;
  if (file.empty()) {
    return {};
  }
  Result<std::optional<JavaLogins>> logins = read_java_logins(file, settings.login_section);
  if (!logins) {
    return std::unexpected(logins.error());
  }
  if (!*logins) {
    return {};
  }
  config.sasl_users = std::move((*logins)->users);
  if (config.sasl_users->contains("super") && !settings.super_password.empty()) {
    (*config.sasl_users)["super"] = settings.super_password;
  }
  if (const std::optional<KerberosKey>& key = (*logins)->kerberos) {
    Result<std::shared_ptr<const kerberos::ServiceKey>> opened = kerberos::ServiceKey::open(key->principal, key->file);
    if (!opened) {
      return fail(opened.error().code, "'" + file + "': " + opened.error().text);
    }
    Result<std::vector<zookeeper::KerberosRule>> rules = zookeeper::parse_kerberos_rules(settings.kerberos_rules);
    if (!rules) {
      return fail(rules.error().code, "security.auth_to_local: " + rules.error().text);
    }
    zookeeper::KerberosNames names{.removes_host = settings.removes_kerberos_host,
                                   .removes_realm = settings.removes_kerberos_realm,
                                   .rules = std::move(*rules)};
    config.kerberos =
        std::make_unique<KerberosThread>(std::move(*opened), std::move(names), node_.home.loop->shared_poster());
  }
  return {};
}

Status ZookeeperService::open_admin_server(const Url& place) {
  FrontEnd& front_end = *front_end_;
  const ZookeeperSettings& settings = node_.options.zookeeper;
  front_end.admin = std::make_unique<zookeeper::AdminServer>(front_end.protocol, *tree_, settings.admin_url,
                                                             settings.sends_snapshots);
  front_end.admin_port =
      std::make_unique<ClientPort>(node_.options, front_end.no_calls, *front_end.admin, *node_.home.loop, node_.log);
  return front_end.admin_port->listen_for_pages({place}, *front_end.admin);
}

Status ZookeeperService::open_tls() {
  const tls::Settings& own = node_.options.zookeeper_tls;
  tls::Settings settings = own.has_certificate() ? own : node_.options.client_tls;
  settings.names_whole_subject = true;
  if (settings.crl_file.empty()) {
    settings.crl_file = node_.options.client_tls.crl_file;
  }
  if (node_.options.zookeeper.needs_client_crl && settings.crl_file.empty()) {
    return fail(ErrorCode::invalid, "ssl.crl=true needs a file with revoked certificates: --client-crl-file");
  }
  if (!settings.has_certificate()) {
    return fail(ErrorCode::invalid, "--zookeeper-secure-listen needs a certificate: --cert-file and --key-file");
  }
  Result<std::unique_ptr<tls::TlsTransport>> tls =
      add_tls_for_zookeeper(settings, *node_.home.loop, *front_end_->transport, node_.log, [this] {
        front_end_->clients.count_rejected_handshake();
        front_end_->protocol.count_failed_handshake();
      });
  if (!tls) {
    return std::unexpected(tls.error());
  }
  front_end_->tls = std::move(*tls);
  return {};
}

void ZookeeperService::begin_to_stop() {
  front_end_->transport.reset();
  if (front_end_->tls != nullptr) {
    front_end_->tls->stop_accepting();
  }
  front_end_->clients.shut_down();
  if (front_end_->admin_port != nullptr) {
    front_end_->admin_port->begin_to_stop();
  }
}

bool ZookeeperService::has_clients() const { return front_end_->clients.connection_count() > 0; }

void ZookeeperService::close_front_end() { front_end_.reset(); }

std::optional<service::ZnodeNodeReport> ZookeeperService::report_node(const std::string& path,
                                                                      const std::string& after) const {
  constexpr std::size_t kMostChildren = 100;
  return tree_->report_node(path, after, kMostChildren);
}

health::ServiceReport ZookeeperService::health() const {
  constexpr std::size_t kMostAddresses = 3;
  health::ServiceReport report = zookeeper_health(group_);
  report.quorum_sizes = quorum_sizes_;
  report.limits = front_end_->clients.reached_limits("maxCnxns in zoo.cfg");
  if (const std::vector<std::string> refused = front_end_->protocol.refused_addresses(kMostAddresses);
      !refused.empty()) {
    report.limits.push_back({.what = "connections from one address",
                             .limit = node_.options.zookeeper_connections_per_address,
                             .who = list_of_names(refused),
                             .setting = "maxClientCnxns in zoo.cfg, or --zookeeper-max-client-cnxns"});
  }
  return report;
}

/// Only the last client of each reason has a time series, so hostile clients cannot make the page long.
void ZookeeperService::add_broken_connections(Metrics& metrics) const {
  for (const auto& [reason, broken] : broken_) {
    const Metrics::Labels labels{{"reason", std::string(reason)}};
    metrics.counter("quorate_zookeeper_broken_connections_total",
                    "Connections of ZooKeeper clients that ended because of the bytes that they sent, or did not read.",
                    static_cast<double>(broken.count), labels);
    metrics.gauge("quorate_zookeeper_broken_connection_bytes", "The size that the last such connection had asked for.",
                  static_cast<double>(broken.last_bytes), {labels.front(), {"client", broken.last_client}});
    metrics.gauge("quorate_zookeeper_broken_connection_limit_bytes", "The limit for that size.",
                  static_cast<double>(broken.limit), labels);
  }
}

void ZookeeperService::add_metrics(Metrics& metrics) const {
  front_end_->metrics.add(metrics, zookeeper::metrics_of(front_end_->protocol.report_numbers()),
                          node_.home.loop->now());
  const service::ZnodeStats tree = tree_->stats();
  const ClientListener& clients = front_end_->clients;
  metrics.gauge("quorate_service_connections", "Open connections to a hosted service.",
                static_cast<double>(clients.connection_count()), {{"service", "zookeeper"}});
  for (const auto& [reason, count] : clients.ended_connections()) {
    metrics.counter("quorate_zookeeper_connections_ended_total",
                    "Connections of ZooKeeper clients that this server ended, by reason.", static_cast<double>(count),
                    {{"reason", std::string(reason)}});
  }
  add_broken_connections(metrics);
  metrics.gauge("quorate_zookeeper_voters", "Members that vote for ZooKeeper's tree; etcd's API has the same.",
                static_cast<double>(node_.host.status(group_).membership.voters.size()));
  metrics.gauge("quorate_zookeeper_znodes", "Nodes of ZooKeeper's tree.", static_cast<double>(tree.nodes - 1));
  metrics.gauge("quorate_zookeeper_sessions", "Sessions of ZooKeeper clients on all servers.",
                static_cast<double>(tree.sessions));
  metrics.gauge("quorate_zookeeper_watches", "Watches of this server's ZooKeeper clients.",
                static_cast<double>(tree.watches));
  metrics.gauge("quorate_zookeeper_pending_requests", "Requests of ZooKeeper clients that wait for an answer.",
                static_cast<double>(tree.pending));
}

}  // namespace quorate::server
