#include "etcd/hosting/service.h"

#include <algorithm>
#include <string>
#include <utility>

#include "admission/port/call_admission.h"
#include "base/text.h"
#include "env/posix/entropy.h"
#include "env/posix/files.h"
#include "etcd/api/reported_version.h"
#include "etcd/gateway/gateway.h"
#include "etcd/hosting/health_findings.h"
#include "etcd/hosting/http_access.h"
#include "etcd/hosting/jwt.h"
#include "etcd/hosting/metrics.h"
#include "etcd/hosting/password_thread.h"
#include "etcd/hosting/slow_requests.h"
#include "etcd/hosting/standby.h"
#include "etcd/http/http_endpoints.h"
#include "etcd/service/min_lease_ttl.h"
#include "etcd/service/standby_calls.h"
#include "etcd/service/watch_interface.h"
#include "etcd/store/command.h"
#include "etcd/store/state_machine/store_impl.h"
#include "node/health/brief_report.h"
#include "node/health/evaluation.h"
#include "server/client_port.h"
#include "server/members/can_stop.h"
#include "server/metrics/debug_vars.h"
#include "server/metrics/node_metrics.h"
#include "server/serve.h"

namespace quorate::etcd {
namespace {

KvConfig kv_config_of(const EtcdOptions& options, const server::ClientOptions& clients, const node::NodeOptions& node) {
  KvConfig config;
  static_cast<service::ServiceConfig&>(config) = node.service;
  config.max_txn_ops = options.max_txn_ops;
  // Enough for one window of each member's fair queue, so that a flood of small writes gets no other client refused.
  config.max_unapplied_entries = 50'000;
  config.quota_bytes = options.quota_bytes();
  config.command_budget = clients.command_budget;
  config.min_lease_ttl = min_lease_ttl(node.core);
  config.progress_interval = options.progress_interval;
  config.auth_token_ttl = std::chrono::seconds(options.auth_token_ttl_s);
  return config;
}

store::StoreOptions store_options_of(const EtcdOptions& options, const server::ClientOptions& clients,
                                     const node::NodeOptions& node, const store::SavedIndexOptions& saved_index) {
  // A deletion responds sooner if its records are written afterwards.
  constexpr std::size_t kUnwrittenBytesWithoutLimit = 256U << 20;
  const std::size_t recent_bytes = node.cache_bytes / 3 * 2;
  return {.version = node.core.version,
          .min_lease_ttl = min_lease_ttl(node.core),
          .recent_bytes = recent_bytes,
          .cache_bytes = node.cache_bytes / 3,
          .slow_command = options.warning_apply,
          .saved_index = saved_index,
          .reply_budget = {clients.command_budget.work, group::StreamedReply::kMaxBytes},
          .max_unwritten_bytes = node.host.max_data_memory_bytes == 0 ? kUnwrittenBytesWithoutLimit : recent_bytes,
          .last_compaction_bytes = node.cache_bytes / 4,
          .erasure = {.max_bytes = node.cache_bytes / 8}};
}

}  // namespace

/// The components that serve clients. Their order matters: they are constructed in this order and destroyed in reverse.
struct EtcdService::FrontEnd {
  FrontEnd(const EtcdOptions& options, posix::EventLoop& loop)
      : passwords(options.bcrypt_cost, loop.shared_task_runner()) {}

  posix::SystemEntropy entropy;
  PasswordThread passwords;
  std::unique_ptr<Jwt> token_signer;
  std::unique_ptr<SlowRequests> slow_requests;
  std::unique_ptr<OtlpTraces> traces;  ///< null if tracing is disabled
  std::unique_ptr<Api> api;
  std::unique_ptr<http::HttpEndpoints> pages;
  std::unique_ptr<MonitoringEndpoints> monitoring_endpoints;
  std::unique_ptr<admission::CallAdmission> gateway_calls;
  std::unique_ptr<gateway::Gateway> gateway;
  std::unique_ptr<rpc::HttpHandler> operator_page;  ///< null without a web UI
  std::unique_ptr<ZnodeUiAccess> tree_page;
  std::unique_ptr<server::ClientPort> port;
  std::unique_ptr<server::ClientPort> standby_port;   ///< null without --listen-standby-urls
  std::unique_ptr<DelayedClientPorts> delayed_ports;  ///< only if the member has started as a standby
};

EtcdService::EtcdService(const server::ServiceContext& context, const EtcdOptions& options,
                         server::WebUiFactory make_page)
    : context_(context), node_(context.node), options_(options), make_page_(std::move(make_page)) {}
EtcdService::~EtcdService() = default;

// ---- start ----------------------------------------------------------------------------------------------

Status EtcdService::open() {
  posix::EventLoop& loop = *context_.resources.loop;
  const GroupId id = node::kFirstGroup;
  const NodeId self = node_.identity().self;
  // The directory does not exist with an in-memory engine. In that case no index is saved.
  index_files_ = posix::PosixFiles::open(context_.member.data_dir + "/engine", loop).value_or(nullptr);
  sent_ = std::make_unique<history::SentMessages>(loop, context_.protocol.describe_message);
  service_ = KvService::make(kv_config_of(options_, context_.clients, node_.options()), id, self, node_.incarnation(),
                             node_.environment().clock, loop, node_.environment().traces);
  const store::SavedIndexOptions saved_index{
      .files = index_files_.get(), .on_failed_save = Callback<const Error&>::to<&EtcdService::on_failed_save>(this)};
  store_ = store::make_store(id, node_.environment().records,
                             store_options_of(options_, context_.clients, node_.options(), saved_index), *service_);
  members_ = std::make_unique<StoreMembers>(*service_, *store_, context_.operator_rights->has_private_data());
  const node::GroupSpec spec{.id = id,
                             .cores = history::watched(context_.protocol.cores, *sent_),
                             .is_quiet = false,
                             .members = members_.get()};
  QUORATE_TRY(node_.start_group(*this, spec, *store_, service_->events()));
  service_->attach(node_.host().replica(id), *store_);
  usage_source_ = std::make_unique<UsageSource>(*store_, loop, loop);
  usage_scanner_ = std::make_unique<usage::Scanner>(
      *usage_source_, loop, loop, [this] { return node_.host().replica(node::kFirstGroup).headroom(); });
  if (store_->standby().is_active()) {
    // This is no error, because the end of the standby may be in the log that is not yet applied.
    if (options_.standby_urls.empty()) {
      context_.log.error("this member is a standby of etcd, and has no open client port",
                         {{"next", "start it with --listen-standby-urls"}});
    }
    node_.publish_client_urls(
        server::url_texts(standby_client_options(context_.clients, options_.standby_urls).advertise_urls));
  }
  if (const AutoCompactionConfig compaction = *options_.auto_compaction(); compaction.is_on()) {
    compaction_ =
        std::make_unique<AutoCompaction>(compaction, *service_, loop, loop,
                                         Callback<const AutoCompaction::Report&>::to<&EtcdService::on_compacted>(this));
  }
  return {};
}

void EtcdService::on_failed_save(std::uint64_t, const Error& error) {
  context_.log.write(server::Level::warn,
                     "cannot save the key index; until a later save succeeds, startup reads all values",
                     {{"error", error.text}});
}

void EtcdService::on_compacted(std::uint64_t, const AutoCompaction::Report& report) {
  context_.log.write(report.done ? server::Level::info : server::Level::warn,
                     report.done ? "compacted by --auto-compaction-retention"
                                 : "automatic compaction failed; retrying at the next interval",
                     {{"revision", std::to_string(report.revision)}});
}

/// With the InitialCorruptCheck feature gate, the service is ready only after comparing its data with the other
/// members.
void EtcdService::start(const std::function<void()>& ready) {
  usage_source_->start();
  corruption_ = std::make_unique<CorruptionCheck>(options_, node_, *service_, ready);
  password_reset_ = std::make_unique<PasswordReset>(context_, *service_);
}

Status EtcdService::check_operator(const service::OperatorCaller& caller) const {
  const bool has_logged_in_as_root = caller.is_local_root && !caller.user.empty();  // see api/operator_check.h
  return has_logged_in_as_root || !members_->has_cluster_private_data() ? Status()
                                                                        : context_.operator_rights->check(caller);
}

Result<ApiConfig> EtcdService::api_config() {
  posix::EventLoop& loop = *context_.resources.loop;
  const server::ClusterIdentity& identity = node_.identity();
  ApiConfig config;
  config.cluster = identity.cluster;
  config.self = identity.self;
  config.is_initial_member = identity.bootstrapped;
  config.max_request_bytes = context_.clients.max_request_bytes;
  config.quota_bytes = static_cast<std::int64_t>(options_.quota_bytes());
  config.election_timeout = node_.options().core.election_timeout;
  // --max-learners limits only the learners that are added later, not the ones in the initial membership.
  const std::size_t first_learners = identity.first_membership().learners.size();
  config.max_learners =
      options_.max_learners == 0 ? 0 : options_.max_learners + static_cast<std::uint32_t>(first_learners);
  config.learner_serves_reads = options_.learner_serves_reads;
  config.client_memory = &context_.client_memory;
  config.admission = &context_.admission;
  config.report_node = [this](std::uint64_t known_digest) { return report_node(known_digest); };
  config.operator_calls = context_.operator_calls();
  config.check_operator = std::bind_front(&EtcdService::check_operator, this);
  config.defragment = [this](auto done) {
    service_->after_compaction([this, done = std::move(done)] { node_.host().defragment(done); });
  };
  config.history = &node_.history();
  config.sent_messages = sent_.get();
  config.has_certificate_users = context_.clients.tls.settings.client_cert_auth;
  config.passwords = &front_end_->passwords;
  config.entropy = &front_end_->entropy;
  const Result<AuthTokenOptions> tokens = parse_auth_token(options_.auth_token);
  QUORATE_TRY(tokens);
  if (tokens->is_jwt) {
    Result<std::unique_ptr<Jwt>> opened = Jwt::open(*tokens, loop);
    QUORATE_TRY(opened);
    front_end_->token_signer = std::move(*opened);
    config.token_signer = front_end_->token_signer.get();
  }
  const SlowThresholds slow{.apply = options_.warning_apply, .unary = options_.warning_unary};
  front_end_->slow_requests =
      std::make_unique<SlowRequests>(slow, loop, node_.host().put_stages(node::kFirstGroup), context_.log);
  config.slow_call = SlowRequests::min_threshold(slow);
  config.on_slow_call = [report = front_end_->slow_requests.get()](const SlowCall& call) { report->on_slow(call); };
  if (context_.is_audited) {
    config.on_audit = context_.audit_log.sink();
  }
  if (options_.tracing.is_on) {
    front_end_->traces = std::make_unique<OtlpTraces>(options_.tracing, loop, context_.log);
    config.on_call_end = [traces = front_end_->traces.get()](const rpc::Call& call, rpc::Code code) {
      traces->on_call_end(call, code);
    };
  }
  return config;
}

Status EtcdService::listen() {
  posix::EventLoop& loop = *context_.resources.loop;
  front_end_ = std::make_unique<FrontEnd>(options_, loop);
  Result<ApiConfig> config = api_config();
  QUORATE_TRY(config);
  front_end_->api = std::make_unique<Api>(std::move(*config), *service_, loop, loop);
  front_end_->pages = std::make_unique<http::HttpEndpoints>(
      *service_, loop, context_.metrics,
      http::Versions{std::string(kServerVersion), std::string(kClusterVersion), std::string(kStorageVersion)});
  front_end_->pages->serve_vars(server::debug_vars);
  front_end_->pages->check_services([this] { return check_other_services(); });
  front_end_->pages->serve_stop_check([this](auto responder) { server::serve_can_stop(node_, std::move(responder)); });
  if (options_.profile_pages) {
    front_end_->pages->serve_profiles();
  }
  rpc::HttpHandler* http = front_end_->pages.get();
  if (options_.json_gateway) {
    front_end_->gateway_calls =
        std::make_unique<admission::CallAdmission>(*front_end_->api, context_.admission, &context_.client_memory, loop);
    front_end_->gateway =
        std::make_unique<gateway::Gateway>(*front_end_->gateway_calls, *http, context_.admission, loop, loop);
    http = front_end_->gateway.get();
  }
  const server::ClientOptions reachable = store_->standby().is_active() && !options_.standby_urls.empty()
                                              ? standby_client_options(context_.clients, options_.standby_urls)
                                              : context_.clients;
  std::optional<server::Url> page_socket;
  if (options_.has_page && make_page_) {
    server::WebUiContext ui_context =
        server::make_web_ui_context(reachable, loop, *http, {context_.ui_handlers(), options_.page_writes});
    page_socket = avoid_server_certificate(context_.clients.tls.settings, context_.peers.tls.settings,
                                           context_.member.data_dir, context_.log, ui_context);
    const auto sessions = ui_context.sessions;
    front_end_->operator_page = make_page_(std::move(ui_context));
    front_end_->tree_page =
        std::make_unique<ZnodeUiAccess>(*front_end_->operator_page, sessions, *service_, front_end_->token_signer.get(),
                                        loop, std::bind_front(&EtcdService::check_operator, this));
    http = front_end_->tree_page.get();
  }
  front_end_->monitoring_endpoints = std::make_unique<MonitoringEndpoints>(*front_end_->pages);
  QUORATE_TRY(open_ports(*http));
  if (page_socket) {
    const auto& page_port = front_end_->standby_port ? front_end_->standby_port : front_end_->port;
    QUORATE_TRY(page_port->listen({*page_socket}));
    QUORATE_TRY(keep_private(*page_socket));
  }
  return {};
}

Status EtcdService::open_ports(rpc::HttpHandler& http) {
  const auto make_port = [this, &http] {
    auto port = std::make_unique<server::ClientPort>(context_, *front_end_->api, http);
    port->hold_clients_until_serving(service_->serving());
    return port;
  };
  if (!options_.standby_urls.empty()) {
    front_end_->standby_port = make_port();
    QUORATE_TRY(front_end_->standby_port->listen(options_.standby_urls));
  }
  front_end_->port = make_port();
  if (!store_->standby().is_active()) {
    return front_end_->port->listen_at_client_urls(*front_end_->monitoring_endpoints);
  }
  // A metrics URL that cannot be opened must not close the client URLs again.
  const auto listen = [this, make_port, serves_clients = false]() mutable -> Status {
    if (!serves_clients) {
      front_end_->port = make_port();  // closes the addresses of an attempt that has failed
      QUORATE_TRY(front_end_->port->listen(context_.clients.listen_urls));
      QUORATE_TRY(front_end_->port->listen(context_.clients.http_urls));
      serves_clients = true;
    }
    QUORATE_TRY(try_to_bind(context_.clients.metrics_urls));
    Status listens =
        front_end_->port->listen_for_monitoring(context_.clients.metrics_urls, *front_end_->monitoring_endpoints);
    serves_clients = listens.has_value();
    return listens;
  };
  front_end_->delayed_ports = std::make_unique<DelayedClientPorts>(context_, *store_, listen);
  return {};
}

void EtcdService::add_operator_calls(service::OperatorCalls& calls) {
  const auto authorize = [this](const service::OperatorCaller& caller,
                                const quorate::backup::Request& request) -> Status {
    if (!caller.is_local_root && !caller.has_local_backup_role) {
      return fail(ErrorCode::permission_denied,
                  "permission denied: the user needs the root role, or the role " + std::string(auth::kBackupRole));
    }
    const bool has_own_source = front_end_->api->operator_calls().contains(quorate::backup::call_of(request.service));
    if (has_own_source && request.service != name()) {
      return fail(ErrorCode::permission_denied, "permission denied: " + request.service + " takes its own reports");
    }
    return {};
  };
  backup_source_ = std::make_unique<quorate::backup::Source>(node_, name(), node::kFirstGroup, authorize,
                                                             std::bind_front(&KvService::barrier_read, service_.get()),
                                                             store::without_token);
  backup_source_->add_to(calls);
  calls[usage::call_of(name())] = usage_scanner_->call();
  calls[std::string(kStandbyCall)].serve = [this](const Buffer& request, service::OperatorCall::Done done) {
    service_->serve_standby_call(request, std::move(done));
  };
  calls[std::string(kStandbyCall)].is_polled = true;
  calls[std::string(kStandbySetupCall)].serve = [this](const Buffer&, const service::OperatorCall::Done& done) {
    done(encode_standby_setup(standby_setup_of(context_, *store_, options_.standby_urls, options_.quota_bytes())));
  };
  const auto replaced_etcd = [this](const Buffer&, const service::OperatorCall::Done& done) {
    const std::chrono::milliseconds age(context_.resources.loop->wall().unix_ms - store_->standby().compared_ms);
    done(age < std::chrono::days(30) ? store_->standby().etcd_peer_urls : "");
  };
  calls[std::string(kReplacedEtcdCall)] = {.needs_root = false, .serve = replaced_etcd};
}

rpc::Handler* EtcdService::client_api() { return front_end_->api.get(); }

// ---- stop -----------------------------------------------------------------------------------------------

void EtcdService::begin_graceful_stop() {
  front_end_->api->set_serving(false);
  front_end_->delayed_ports.reset();
  front_end_->port->begin_graceful_stop();
  if (front_end_->standby_port != nullptr) {
    front_end_->standby_port->begin_graceful_stop();
  }
  front_end_->api->drain();
}

bool EtcdService::has_pending_requests() const { return front_end_->api->waiting_calls() > 0; }

bool EtcdService::has_clients() const { return front_end_->port->has_clients(); }

void EtcdService::shut_down() {
  service_->shut_down();
  front_end_->api->shut_down();
}

void EtcdService::close() {
  password_reset_.reset();
  backup_source_.reset();
  usage_scanner_.reset();
  usage_source_.reset();
  compaction_.reset();
  corruption_.reset();
  front_end_.reset();
}

// ---- health, load and metrics ---------------------------------------------------------------------------

health::ServiceReport EtcdService::health() const {
  constexpr std::int32_t kNoSpaceAlarm = 1;  // etcdserverpb.AlarmType
  health::ServiceReport report = etcd_health(static_cast<std::uint64_t>(store_->revision()));
  report.policy = "--max-request-bytes " + std::to_string(context_.clients.max_request_bytes) + ", --max-txn-ops " +
                  std::to_string(options_.max_txn_ops) + ", --max-learners " + std::to_string(options_.max_learners) +
                  ", --auto-compaction-retention " + options_.auto_compaction_retention + " " +
                  options_.auto_compaction_mode + ", --auth-token " +
                  options_.auth_token.substr(0, options_.auth_token.find(',')) + ", --auth-token-ttl " +
                  std::to_string(options_.auth_token_ttl_s);
  report.quorum_sizes = node_.identity().quorum_sizes;
  for (const store::Alarm& alarm : store_->alarms()) {
    report.alarms.push_back(etcd_alarm(alarm.type == kNoSpaceAlarm, node_.name_of(NodeId(alarm.member))));
  }
  add_standby_findings(store_->standby(), context_.resources.loop->wall(), report.alarms);
  if (front_end_->delayed_ports != nullptr) {
    front_end_->delayed_ports->add_findings(report.alarms);
  }
  return report;
}

NodeReport EtcdService::report_node(std::uint64_t known_digest) const {
  health::NodeReport health = node_.health().report();
  const bool is_brief = health::omit_common_part(health, known_digest);
  // Older command-line tools do not read the health report. They read the ZooKeeper group's members from a separate
  // field.
  const auto tree = std::ranges::find(health.services, "zookeeper", &health::ServiceReport::name);
  return {.version = server::version_number(),
          .not_ready = health.not_ready,
          .disk_free_bytes = health.disk.free_bytes,
          .disk_bytes = health.disk.total_bytes,
          .warnings = node_.health().warnings(),
          .tree = tree == health.services.end() ? consensus::Membership() : tree->membership,
          .health = health::encode_report(health),
          .is_brief = is_brief};
}

/// Returns the readiness checks of the node's other services. The first service, etcd, is left out because its own
/// checks cover it.
std::vector<http::ServiceCheck> EtcdService::check_other_services() const {
  std::vector<http::ServiceCheck> checks;
  for (health::ServiceCheck& check : health::check_services(node_.health().report())) {
    checks.push_back({std::move(check.service), std::move(check.failure)});
  }
  checks.erase(checks.begin());
  return checks;
}

void EtcdService::add_watches(admission::UsageTables& watches) const { front_end_->api->add_watches(watches); }

void EtcdService::add_load(std::vector<server::ServiceLoad>& services) const {
  server::ServiceLoad load{.name = name(), .protocol = std::string(context_.protocol.name())};
  add_call_load(load, *front_end_->api);
  load.own["watchers"] = service_->watches().watcher_count();
  load.shared["keys"] = store_->key_count();
  load.shared["bytes"] = store_->size_bytes();
  services.push_back(std::move(load));
}

void EtcdService::add_metrics(server::Metrics& metrics) const {
  const node::GroupObserver& observer = node_.observer_of(node::kFirstGroup);
  add_etcd_metrics(metrics,
                   {.self = node_.identity().self,
                    .api = *front_end_->api,
                    .health = front_end_->pages->health_counts(),
                    .engine_bytes = node_.environment().records.size_bytes(),
                    .quota_bytes = options_.quota_backend_bytes < 0 ? options_.quota_backend_bytes
                                                                    : static_cast<std::int64_t>(options_.quota_bytes()),
                    .leader_changes = observer.leader_changes(),
                    .snapshots = observer.snapshots(),
                    .stages = node_.host().put_stages(node::kFirstGroup),
                    .service = *service_,
                    .features = options_.features,
                    .is_extensive = options_.has_extensive_metrics});
  if (front_end_->traces != nullptr) {
    front_end_->traces->add_metrics(metrics);
  }
  add_standby_metrics(store_->standby(), metrics);
  server::add_client_metrics(metrics, front_end_->port->clients());
}

}  // namespace quorate::etcd
