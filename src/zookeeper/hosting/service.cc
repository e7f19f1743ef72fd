#include "zookeeper/hosting/service.h"

#include <algorithm>
#include <charconv>
#include <chrono>
#include <string>
#include <utility>

#include "base/name_list.h"
#include "env/address.h"
#include "server/client_port.h"
#include "server/listen/client_listener.h"
#include "server/listen/tls_setup.h"
#include "server/listen/unimplemented_handler.h"
#include "server/logging/log_rate_limiter.h"
#include "server/members/server_file_bootstrap.h"
#include "zookeeper/api/admin/server.h"
#include "zookeeper/api/audit.h"
#include "zookeeper/api/front_end.h"
#include "zookeeper/api/mntr_metrics.h"
#include "zookeeper/config/consensus_protocol.h"
#include "zookeeper/config/server_lines.h"
#include "zookeeper/hosting/dynamic_file.h"
#include "zookeeper/hosting/kerberos_thread.h"
#include "zookeeper/hosting/metrics.h"
#include "zookeeper/hosting/operators.h"
#include "zookeeper/hosting/security_files.h"
#include "zookeeper/hosting/server_info.h"
#include "zookeeper/hosting/usage_source.h"
#include "zookeeper/hosting/znode_browser.h"

namespace quorate::zookeeper {
namespace {

/// The version that `srvr` and `envi` report. Clients parse it, including the date.
constexpr std::string_view kZookeeperVersion = "3.9.6-quorate, built on 2026-09-03 19:29 UTC";

service::AuditSink audit_sink_of(const server::ServiceContext& context, const ZookeeperSettings& settings) {
  return settings.writes_audit_log || context.is_audited ? context.audit_log.sink() : service::AuditSink();
}

ZnodeConfig znode_config_of(const server::ServiceContext& context, const ZookeeperSettings& settings,
                            const service::GroupContext& place) {
  ZnodeConfig config;
  config.max_deferred_saves = 32;  // at 10 to 50 ms per save, a change reaches the storage engine within 1.6 s
  static_cast<service::ServiceConfig&>(config) = place.config;
  // Space for the identities that each write carries; see zookeeper/api/connection_authentication.cc.
  constexpr std::size_t kIdentities = 64U << 10;
  config.max_request_bytes = settings.max_request_bytes + kIdentities;
  config.command_budget = context.clients.command_budget;
  config.min_session_timeout = settings.min_session_timeout;
  config.max_session_timeout = settings.max_session_timeout;
  config.container_check_interval = settings.container_interval;
  config.max_deleted_containers = static_cast<std::size_t>(std::max<std::int64_t>(
      1, settings.containers_per_minute * settings.container_interval / std::chrono::minutes(1)));
  config.unused_container_time = settings.unused_container_time;
  config.allows_ttl = settings.allows_ttl;
  config.enforces_quota = settings.enforces_quota;
  config.skips_acl = settings.skips_acl;
  if (settings.serves_read_only) {
    config.read_only_after = std::max<Duration>(std::chrono::seconds(2), settings.tick_time);  // as in ZooKeeper
  }
  config.linearizable_reads = settings.linearizable_reads;
  config.lists_single_server = !settings.allows_standalone;
  // `data_dir` is set only by a zoo.cfg, whose server lines already provide the client addresses.
  config.announces_client_address = settings.data_dir.empty();
  if (service::AuditSink sink = audit_sink_of(context, settings)) {
    config.on_audit = AuditFormatter(std::move(sink));
  }
  config.on_quota_exceeded = [&context, lines = server::LogRateLimiter(1)](const tree::ExceededQuota& quota) mutable {
    if (const std::optional<std::uint64_t> suppressed = lines.admit(context.resources.loop->now())) {
      context.log.warn("a ZooKeeper soft quota is exceeded", {{"znode", quota.path},
                                                              {"usage", tree::Quotas::usage_text(quota.usage)},
                                                              {"soft-limit", tree::Quotas::usage_text(quota.limit)},
                                                              {"left-out", std::to_string(*suppressed)}});
    }
  };
  return config;
}

/// Returns the member's ZooKeeper server id: the N in its published name, server.N. If the member has never started, N
/// comes from the server line with its address.
std::optional<std::uint64_t> find_server_id(const server::ServiceContext& context, NodeId member,
                                            const std::string& address) {
  constexpr std::string_view kPrefix = "server.";
  std::string name = member == context.node.identity().self
                         ? context.member.name
                         : context.node.member_sync().members().published_name(member).value_or("");
  if (name.empty()) {
    const cluster::ServerList servers = server::read_server_list(context.member);
    const cluster::ListedServer* const listed = cluster::find_by_url(servers, address);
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
  FrontEnd(ZnodeService& tree, const server::ServiceContext& context, const ZookeeperSettings& settings, GroupId group,
           Duration recovery, FrontEndConfig config)
      : info(context, settings, group, tree, recovery),
        loop(*context.resources.loop),
        protocol(tree, info, loop, std::move(config)),
        transport(loop, context.clients.threads, nullptr),
        clients([this](rpc::Output& output) { return protocol.accept(output); }, loop, loop, settings.max_connections,
                &context.client_memory) {
    clients.share_limit(context.connections);
  }

  const ZookeeperServerInfo info;
  posix::EventLoop& loop;
  zookeeper::FrontEnd protocol;
  server::ClientTransport transport;
  server::ClientListener clients;
  ZookeeperMetrics metrics;
  server::UnimplementedHandler no_grpc;
  std::unique_ptr<AdminServer> admin;  ///< null, like admin_port, if the admin server is disabled
  std::unique_ptr<server::ClientPort> admin_port;
  std::unique_ptr<DynamicFile> dynamic_file;  ///< null if there is no dynamic file, or reconfig is disabled
};

ZookeeperService::ZookeeperService(const server::ServiceContext& context, const ZookeeperSettings& settings)
    : context_(context),
      settings_(settings),
      backup_rights_(backup_rights_of(settings, context), *context.resources.loop) {}
ZookeeperService::~ZookeeperService() = default;

Status ZookeeperService::open() {
  const Result<const consensus::Protocol*> protocol =
      choose_zookeeper_protocol(settings_.consensus, context_.node.host().absent_groups());
  QUORATE_TRY(protocol);
  QUORATE_TRY(check_weights_fit(**protocol, context_.node.identity()));
  group_ = zookeeper_group_of(**protocol);
  protocol_ = (*protocol)->name();
  const node::GroupSpec spec{.id = group_, .cores = (*protocol)->cores, .has_weights = true};
  const service::GroupContext place = context_.node.group_context_of(spec);
  quorum_sizes_ = place.config.quorum_sizes;
  ZnodeConfig config = znode_config_of(context_, settings_, place);
  config.entropy = &entropy_;
  config.hash_key = {entropy_.next(), entropy_.next()};
  for (const std::string& line : settings_.server_lines) {
    const std::size_t equals = line.find('=');
    if (const auto server = parse_zookeeper_server(line.substr(0, equals), line.substr(equals + 1))) {
      config.election_ports[server->peer_urls.front().address()] = std::to_string(server->election_port);
      if (server->clients) {
        config.client_addresses[server->peer_urls.front().address()] = server->clients->address();
      }
      config.announces_client_address |= server->id == settings_.own_id && server->clients;
    }
  }
  if (!settings_.config_file.empty()) {
    config.find_server_id = [this](NodeId member, const std::string& address) {
      return find_server_id(context_, member, address);
    };
  }
  if (settings_.allows_reconfig) {
    config.members = &context_.node.member_sync().members();
  }
  config.client_address = (settings_.listen ? settings_.listen : settings_.secure_listen)->address();
  tree_ = ZnodeService::make(config, place);
  if (!context_.node.identity().weights.empty()) {
    context_.log.info("the ZooKeeper tree was bootstrapped with weights",
                      {{"weights", cluster::weights_text(context_.node.identity())}});
  }
  const Instant began = context_.resources.loop->now();
  const Status added = context_.node.start_following_group(*this, spec, *tree_);
  recovery_ = context_.resources.loop->now() - began;
  return added;
}

Status ZookeeperService::listen() {
  FrontEndConfig config;
  config.version = kZookeeperVersion;
  config.allowed_words = settings_.allowed_words;
  if (settings_.serves_read_only) {
    config.allowed_words.emplace_back("isro");  // read-only clients use it to look for a writable server
  }
  config.max_frame_bytes = settings_.max_request_bytes;
  config.max_connections_per_address = settings_.connections_per_address;
  config.max_outstanding_requests = settings_.max_outstanding_requests;
  config.connection_throttle = settings_.connection_throttle;
  config.request_throttle = settings_.request_throttle;
  config.super_users = settings_.super_users;
  config.keeps_failed_sasl_clients = settings_.keeps_failed_sasl_clients;
  config.required_schemes = settings_.required_schemes;
  config.time_to_connect = settings_.time_to_connect;
  config.knows_key_scheme = settings_.has_key_provider;
  if (settings_.has_ensemble_provider) {
    config.ensemble_names = settings_.ensemble_names;
  }
  QUORATE_TRY(read_sasl_config(config));
  config.on_failed_login = [this](std::string_view client, std::string_view reason) {
    context_.log.warn("a ZooKeeper client could not log in",
                      {{"client", std::string(client)}, {"error", std::string(reason)}});
  };
  config.on_client_ahead = [this, lines = server::LogRateLimiter(1)](std::string_view client) mutable {
    if (const std::optional<std::uint64_t> suppressed = lines.admit(context_.resources.loop->now())) {
      context_.log.warn("refusing a ZooKeeper client that has seen a later zxid than this cluster has",
                        {{"client", std::string(client)},
                         {"next", "if the cluster was restored or rebuilt, restart the client"},
                         {"left-out", std::to_string(*suppressed)}});
    }
  };
  config.on_too_many_connections = [this](std::string_view address, std::size_t limit) {
    context_.log.warn("too many ZooKeeper client connections from one address; closing new ones",
                      {{"address", std::string(address)},
                       {"limit", std::to_string(limit)},
                       {"next", "--zookeeper-max-client-cnxns, or maxClientCnxns in zoo.cfg"}});
  };
  config.on_refused_watch = [this, lines = server::LogRateLimiter(1)](std::string_view client) mutable {
    if (const std::optional<std::uint64_t> suppressed = lines.admit(context_.resources.loop->now())) {
      context_.log.warn("no memory for further ZooKeeper watches",
                        {{"client", std::string(client)},
                         {"next", "raise --max-client-memory-bytes, or the memory limit"},
                         {"left-out", std::to_string(*suppressed)}});
    }
  };
  config.on_broken_connection = [this, lines = server::LogRateLimiter(1)](const BrokenConnection& broken) mutable {
    BrokenConnections& counted = broken_[broken.reason];
    counted = {.count = counted.count + 1,
               .last_client = std::string(env::host_of(broken.client)),
               .last_bytes = broken.bytes,
               .limit = broken.limit};
    if (const std::optional<std::uint64_t> suppressed = lines.admit(context_.resources.loop->now())) {
      context_.log.warn("the connection of a ZooKeeper client ended", {{"client", std::string(broken.client)},
                                                                       {"reason", std::string(broken.reason)},
                                                                       {"bytes", std::to_string(broken.bytes)},
                                                                       {"limit", std::to_string(broken.limit)},
                                                                       {"left-out", std::to_string(*suppressed)}});
    }
  };
  config.admission = &context_.admission;
  front_end_ = std::make_unique<FrontEnd>(*tree_, context_, settings_, group_, recovery_, std::move(config));
  if (settings_.allows_reconfig && !settings_.dynamic_file.empty() && !context_.member.force_new_cluster) {
    front_end_->dynamic_file = std::make_unique<DynamicFile>(settings_, *tree_, *context_.resources.loop, context_.log);
  }
  const std::optional<server::Url>& plain = settings_.listen;
  const std::optional<server::Url>& secure = settings_.secure_listen;
  using Security = server::ClientTransport::Security;
  const bool is_one_port = plain && secure && plain->address() == secure->address();
  if (secure || settings_.unifies_ports) {
    QUORATE_TRY(open_tls());
  }
  if (plain) {
    const Security security = settings_.unifies_ports || is_one_port ? Security::both : Security::plaintext;
    QUORATE_TRY(front_end_->transport.listen(plain->address(), security, front_end_->clients));
    context_.log.info("listening", {{"service", "zookeeper"}, {"clients", plain->address()}});
  }
  if (secure && !is_one_port) {
    QUORATE_TRY(front_end_->transport.listen(secure->address(), Security::tls, front_end_->clients));
    context_.log.info("listening", {{"service", "zookeeper"}, {"clients with TLS", secure->address()}});
  }
  return settings_.admin_listen ? open_admin_server(*settings_.admin_listen) : Status();
}

Status ZookeeperService::read_sasl_config(FrontEndConfig& config) {
  Result<SaslFiles> files = read_sasl_files(settings_);
  QUORATE_TRY(files);
  config.sasl_users = std::move(files->users);
  if (files->kerberos_key != nullptr) {
    config.kerberos = std::make_unique<KerberosThread>(std::move(files->kerberos_key), std::move(files->kerberos_names),
                                                       context_.resources.loop->shared_task_runner());
  }
  return {};
}

Status ZookeeperService::open_admin_server(const server::Url& place) {
  FrontEnd& front_end = *front_end_;
  posix::EventLoop& loop = *context_.resources.loop;
  front_end.admin =
      std::make_unique<AdminServer>(front_end.protocol, *tree_, backup_rights_, loop, loop, settings_.admin_url,
                                    settings_.sends_snapshots, audit_sink_of(context_, settings_));
  front_end.admin_port = std::make_unique<server::ClientPort>(context_, front_end.no_grpc, *front_end.admin);
  return front_end.admin_port->listen_for_monitoring({place}, *front_end.admin);
}

Status ZookeeperService::open_tls() {
  const Result<tls::Settings> settings = tls_of_clients(settings_, context_.clients.tls.settings);
  QUORATE_TRY(settings);
  const auto count_rejected = [this] {
    front_end_->clients.count_rejected_handshake();
    front_end_->protocol.count_failed_handshake();
  };
  return front_end_->transport.load_tls(
      *settings, server::logged_tls_reports(context_.log, "rejected connection of a ZooKeeper client", count_rejected));
}

void ZookeeperService::begin_graceful_stop() {
  front_end_->transport.stop_accepting();
  front_end_->clients.shut_down();
  if (front_end_->admin_port != nullptr) {
    front_end_->admin_port->begin_graceful_stop();
  }
}

bool ZookeeperService::has_clients() const { return front_end_->clients.connection_count() > 0; }

void ZookeeperService::close() {
  backup_source_.reset();
  usage_scanner_.reset();
  usage_source_.reset();
  front_end_.reset();
}

void ZookeeperService::add_operator_calls(service::OperatorCalls& calls) {
  const auto authorize = [this](const service::OperatorCaller& caller, const backup::Request& request) {
    return caller.has_local_backup_role ? Status() : backup_rights_.check(caller, request.login);
  };
  backup_source_ = std::make_unique<backup::Source>(context_.node, name(), group_, authorize,
                                                    std::bind_front(&ZnodeService::read, tree_.get(), Buffer()));
  backup_source_->add_to(calls);
  posix::EventLoop& loop = *context_.resources.loop;
  usage_source_ = std::make_unique<UsageSource>(*tree_, backup_rights_, context_.node.environment().records, loop);
  usage_scanner_ = std::make_unique<usage::Scanner>(*usage_source_, loop, loop,
                                                    [this] { return context_.node.host().replica(group_).headroom(); });
  calls[usage::call_of(name())] = usage_scanner_->call();
}

void ZookeeperService::add_usage_rights(const service::OperatorCaller& caller, ByteView login,
                                        admission::UsageRights& rights) {
  rights.own_rules[name()] = backup_rights_.check(caller, login).has_value();
}

/// The web UI has no ZooKeeper authentication, so it shows only world-readable znodes.
void ZookeeperService::add_ui_handlers(ui::ApiHandlers& parts) const {
  if (settings_.listen && settings_.required_schemes.empty()) {
    parts["znode"] = [this](const ui::ApiRequest& api_request) { return describe_znode(*tree_, api_request); };
  }
}

health::ServiceReport ZookeeperService::health() const {
  constexpr std::size_t kMaxAddresses = 3;
  health::ServiceReport report = zookeeper_health(group_);
  const auto word = [](bool is_on) { return is_on ? "on" : "off"; };
  report.policy = "jute.maxbuffer " + std::to_string(settings_.max_request_bytes) + ", minSessionTimeout " +
                  std::to_string(settings_.min_session_timeout.count()) + ", maxSessionTimeout " +
                  std::to_string(settings_.max_session_timeout.count()) + ", skipACL " + word(settings_.skips_acl) +
                  ", enforceQuota " + word(settings_.enforces_quota) + ", extendedTypesEnabled " +
                  word(settings_.allows_ttl) + ", reconfigEnabled " + word(settings_.allows_reconfig) +
                  ", linearizable reads " + word(settings_.linearizable_reads);
  report.quorum_sizes = quorum_sizes_;
  report.limits = front_end_->clients.reached_limits("maxCnxns in zoo.cfg");
  if (const std::vector<std::string> refused = front_end_->protocol.refused_addresses(kMaxAddresses);
      !refused.empty()) {
    report.limits.push_back({.what = "connections from one address",
                             .limit = settings_.connections_per_address,
                             .who = list_of_names(refused),
                             .setting = "maxClientCnxns in zoo.cfg, or --zookeeper-max-client-cnxns"});
  }
  return report;
}

/// Exports the broken-connection metrics. For each reason, only the most recent client gets a time series, so malicious
/// clients cannot inflate /metrics.
void ZookeeperService::add_broken_connections(server::Metrics& metrics) const {
  for (const auto& [reason, broken] : broken_) {
    const server::Metrics::Labels labels{{"reason", std::string(reason)}};
    metrics.counter("quorate_zookeeper_broken_connections_total",
                    "ZooKeeper client connections that ended because of invalid or excessive input, or unread output.",
                    static_cast<double>(broken.count), labels);
    metrics.gauge("quorate_zookeeper_broken_connection_bytes",
                  "Size in bytes of the input or output that caused the most recent broken connection.",
                  static_cast<double>(broken.last_bytes), {labels.front(), {"client", broken.last_client}});
    metrics.gauge("quorate_zookeeper_broken_connection_limit_bytes",
                  "Size limit that applied to the most recent broken connection.", static_cast<double>(broken.limit),
                  labels);
  }
}

void ZookeeperService::add_watches(admission::UsageTables& watches) const { front_end_->protocol.add_watches(watches); }

void ZookeeperService::add_load(std::vector<server::ServiceLoad>& services) const {
  const ServerReport report = front_end_->protocol.report();
  server::ServiceLoad load{.name = name(),
                           .protocol = protocol_,
                           .requests = report.traffic.latencies.count,
                           .errors = report.traffic.failed_requests,
                           .own = {{"watches", report.tree.watches}},
                           .shared = {{"sessions", report.tree.sessions}, {"znodes", report.tree.nodes - 1}}};
  load.add_latencies(report.traffic.reads.times);
  load.add_latencies(report.traffic.updates.times);
  services.push_back(std::move(load));
}

void ZookeeperService::add_metrics(server::Metrics& metrics) const {
  front_end_->metrics.add(metrics, metrics_of(front_end_->protocol.report()), context_.resources.loop->now());
  const ZnodeStats tree = tree_->stats();
  const server::ClientListener& clients = front_end_->clients;
  metrics.gauge("quorate_service_connections", "Open connections to a hosted service.",
                static_cast<double>(clients.connection_count()), {{"service", "zookeeper"}});
  for (const auto& [reason, count] : clients.ended_connections()) {
    metrics.counter("quorate_zookeeper_connections_ended_total",
                    "ZooKeeper client connections closed by this server, by reason.", static_cast<double>(count),
                    {{"reason", std::string(reason)}});
  }
  add_broken_connections(metrics);
  metrics.gauge("quorate_zookeeper_voters",
                "Voting members of the ZooKeeper ensemble. The etcd API has the same voters.",
                static_cast<double>(context_.node.host().status(group_).membership.voters.size()));
  metrics.gauge("quorate_zookeeper_znodes", "Znodes in the ZooKeeper tree.", static_cast<double>(tree.nodes - 1));
  metrics.gauge("quorate_zookeeper_sessions", "ZooKeeper client sessions across all servers.",
                static_cast<double>(tree.sessions));
  metrics.gauge("quorate_zookeeper_watches", "Watches registered by ZooKeeper clients on this server.",
                static_cast<double>(tree.watches));
  metrics.gauge("quorate_zookeeper_pending_requests", "Pending ZooKeeper client requests.",
                static_cast<double>(tree.pending));
}

}  // namespace quorate::zookeeper
