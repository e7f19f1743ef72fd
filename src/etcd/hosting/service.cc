#include "etcd/hosting/service.h"

#include <string>
#include <tuple>
#include <utility>

#include "env/posix/entropy.h"
#include "etcd/api/version.h"
#include "etcd/gateway/gateway.h"
#include "etcd/hosting/health.h"
#include "etcd/hosting/jwt.h"
#include "etcd/hosting/metrics.h"
#include "etcd/hosting/page_access.h"
#include "etcd/hosting/password_thread.h"
#include "etcd/hosting/slow_requests.h"
#include "etcd/http/pages.h"
#include "etcd/service/auto_compaction.h"
#include "etcd/service/kv_service.h"
#include "etcd/service/store_members.h"
#include "node/health/rules.h"
#include "node/history/sent_messages.h"
#include "server/config/node_config.h"
#include "server/health/announced_group.h"
#include "server/health/damage_report.h"
#include "server/health/peer_probes.h"
#include "server/health/readiness.h"
#include "server/listen/client_port.h"
#include "server/logging/otlp_traces.h"
#include "server/members/member_names.h"
#include "server/metrics/debug_vars.h"
#include "server/metrics/node_metrics.h"
#include "server/operator_page.h"
#include "server/serve.h"

namespace quorate::server {
namespace {

service::KvConfig kv_config_of(const ServeOptions& options, const ClusterIdentity& identity) {
  service::KvConfig config;
  static_cast<service::ServiceConfig&>(config) = service_config_of(options, identity);
  config.max_txn_ops = options.max_txn_ops;
  config.quota_bytes = options.quota_bytes();
  config.min_lease_ttl = options.min_lease_ttl();
  config.progress_interval = options.progress_interval;
  config.auth_token_ttl = std::chrono::seconds(options.auth_token_ttl_s);
  return config;
}

}  // namespace

struct EtcdService::Group {
  GroupId id;
  std::unique_ptr<history::SentMessages> sent;
  std::unique_ptr<service::KvService> service;
  std::unique_ptr<kv::Store> store;
  std::unique_ptr<AnnouncedGroup> events;
  std::unique_ptr<service::AutoCompaction> compaction;
  std::unique_ptr<service::CorruptionCheck> corruption;
};

/// The members are constructed in this order, and destroyed in the reverse order.
struct EtcdService::FrontEnd {
  FrontEnd(const ServeOptions& options, env_posix::EventLoop& loop)
      : passwords(options.bcrypt_cost, loop.shared_poster()) {}

  env_posix::SystemEntropy entropy;
  PasswordThread passwords;
  std::unique_ptr<Jwt> signed_tokens;
  std::unique_ptr<SlowRequests> slow_requests;
  std::unique_ptr<OtlpTraces> traces;  ///< null: not wanted
  std::unique_ptr<etcd::Api> api;
  std::unique_ptr<http::Pages> pages;
  std::unique_ptr<MonitoringPages> monitoring_pages;
  std::unique_ptr<gateway::Gateway> gateway;
  std::unique_ptr<rpc::HttpHandler> operator_page;  ///< null: none
  std::unique_ptr<TreePageAccess> tree_page;
  std::unique_ptr<ClientPort> port;
  std::unique_ptr<PeerProbes> probes;
  std::unique_ptr<Readiness> readiness;
};

EtcdService::EtcdService(const NodeContext& node) : node_(node) {}
EtcdService::~EtcdService() = default;

// ---- start ----------------------------------------------------------------------------------------------

Status EtcdService::open_groups() {
  for (std::uint32_t i = 1; i <= node_.options.groups; ++i) {
    QUORATE_TRY(open_group(GroupId(i)));
  }
  node_.roster.set_members(std::make_unique<service::StoreMembers>(first_store()));
  std::ignore = learn_members();  // another group may still need a removed member: Node asks when all are open
  return {};
}

Status EtcdService::open_group(GroupId id) {
  env_posix::EventLoop& loop = *node_.home.loop;
  Group& group = *groups_.emplace_back(std::make_unique<Group>());
  group.id = id;
  group.sent = std::make_unique<history::SentMessages>(loop, node_.protocol.message_words);
  service::KvConfig config = kv_config_of(node_.options, node_.identity);
  config.node_groups = &node_.roster;
  group.service = service::KvService::make(config, id, node_.identity.self, node_.home.directory->incarnation(), loop,
                                           loop, node_.traces);
  group.store = kv::Store::make(id, node_.records,
                                {.version = node_.options.run_as_version,
                                 .min_lease_ttl = node_.options.min_lease_ttl(),
                                 .slow_command = node_.options.warning_apply},
                                *group.service);
  group.events = std::make_unique<AnnouncedGroup>(
      id, group.service->events(), *group.store, node_.log, groups_.size() == 1 ? &node_.history : nullptr,
      node_.options.groups > 1, [this](NodeId member) { return name_of(member); },
      [this] {
        if (const Status known = learn_members(); !known) {
          node_.removed(known.error().text);
        }
      });
  QUORATE_TRY(node_.host.add_group(
      {id, history::watched(node_.protocol.cores, *group.sent), core_config_of(node_.options, node_.identity)},
      *group.store, *group.events));
  group.service->attach(node_.host.replica(id), *group.store);
  if (node_.options.auto_compaction.is_on()) {
    group.compaction = std::make_unique<service::AutoCompaction>(
        node_.options.auto_compaction, *group.service, loop, loop,
        Callback<const service::AutoCompaction::Report&>::to<&AnnouncedGroup::on_compacted>(group.events.get()));
  }
  const ServeOptions& options = node_.options;
  const service::CorruptionCheckConfig check{
      .interval = options.corrupt_check_interval,
      .compacted_interval = options.features.compares_compacted() ? options.compacted_check_interval : Duration()};
  group.corruption = std::make_unique<service::CorruptionCheck>(
      check, *group.service, node_.identity.self, loop, loop,
      Callback<const service::CorruptionCheck::Report&>::to<&EtcdService::on_data_compared>(this, id.value()));
  return {};
}

void EtcdService::on_data_compared(std::uint64_t group, const service::CorruptionCheck::Report& report) {
  report_comparison(
      GroupId(static_cast<std::uint32_t>(group)), report, [this](NodeId member) { return name_of(member); }, node_.log);
  if (!ready_) {
    return;
  }
  if (report.is_own_data_bad) {
    node_.failed(Error{ErrorCode::corrupt,
                       "this member's data differ from those of the others; replace the member "
                       "(docs/operating/operations.md, \"When a member's disk is lost\")"});
  } else {
    std::exchange(ready_, {})();
  }
}

/// With the feature gate InitialCorruptCheck, only after the comparison with the other members.
void EtcdService::on_published() {
  if (node_.options.features.checks_at_start()) {
    groups_.front()->corruption->compare_once();
  } else {
    std::exchange(ready_, {})();
  }
}

Status EtcdService::learn_members() {
  const ClusterIdentity& identity = node_.identity;
  if (service::tell_members(*groups_.front()->store, identity.self, node_.host)) {
    return {};
  }
  return fail(ErrorCode::foreign, "the member has been permanently removed from the cluster: member " +
                                      hex_id(identity.self.value()) + " was removed from cluster " +
                                      hex_id(identity.cluster.value()) +
                                      " and cannot come back under this id; remove '" + node_.options.data_dir +
                                      "' and add the node as a new member (etcdctl member add)");
}

Status EtcdService::open_front_end() {
  const ServeOptions& options = node_.options;
  env_posix::EventLoop& loop = *node_.home.loop;
  front_end_ = std::make_unique<FrontEnd>(options, loop);
  etcd::ApiConfig config;
  config.cluster = node_.identity.cluster;
  config.self = node_.identity.self;
  config.is_founder = node_.identity.founded;
  config.max_request_bytes = options.max_request_bytes;
  config.quota_bytes = static_cast<std::int64_t>(options.quota_bytes());
  config.election_timeout = std::chrono::milliseconds(options.election_ms);
  // The flag limits the learners that are added, not those with which the cluster began.
  const std::size_t first_learners = first_membership(node_.identity).learners.size();
  config.max_learners =
      options.max_learners == 0 ? 0 : options.max_learners + static_cast<std::uint32_t>(first_learners);
  config.report_node = [this] { return report_node(); };
  config.history = &node_.history;
  config.sent_messages = groups_.front()->sent.get();
  config.has_certificate_users = options.client_tls.client_cert_auth;
  config.passwords = &front_end_->passwords;
  config.entropy = &front_end_->entropy;
  const Result<AuthTokenOptions> tokens = parse_auth_token(options.auth_token);
  QUORATE_TRY(tokens);
  if (tokens->is_jwt) {
    Result<std::unique_ptr<Jwt>> opened = Jwt::open(*tokens, loop);
    if (!opened) {
      return std::unexpected(opened.error());
    }
    front_end_->signed_tokens = std::move(*opened);
    config.signed_tokens = front_end_->signed_tokens.get();
  }
  const SlowLimits slow{.apply = options.warning_apply, .unary = options.warning_unary};
  front_end_->slow_requests =
      std::make_unique<SlowRequests>(slow, loop, node_.host.put_stages(groups_.front()->id), node_.log);
  config.slow_call = SlowRequests::least(slow);
  config.on_slow_call = [report = front_end_->slow_requests.get()](const etcd::SlowCall& call) {
    report->on_slow(call);
  };
  if (options.has_tracing) {
    front_end_->traces = std::make_unique<OtlpTraces>(options, loop, node_.log);
    config.on_call_end = [traces = front_end_->traces.get()](const rpc::Call& call, rpc::Code code) {
      traces->on_call_end(call, code);
    };
  }
  front_end_->api = std::make_unique<etcd::Api>(std::move(config), loop, loop);
  for (const auto& group : groups_) {
    front_end_->api->add_group(group->id, *group->service);
  }
  front_end_->pages = std::make_unique<http::Pages>(
      *groups_.front()->service, loop, node_.metrics,
      http::Versions{std::string(etcd::kServerVersion), std::string(etcd::kClusterVersion),
                     std::string(etcd::kStorageVersion)});
  front_end_->pages->serve_vars(debug_vars);
  front_end_->pages->check_services([this] { return check_other_services(); });
  if (options.profile_pages) {
    front_end_->pages->serve_profiles();
  }
  rpc::HttpHandler* http = front_end_->pages.get();
  if (options.json_gateway) {
    front_end_->gateway = std::make_unique<gateway::Gateway>(*front_end_->api, *http, loop, loop);
    http = front_end_->gateway.get();
  }
  std::optional<Url> page_socket;
  if (options.has_page && options.make_page) {
    PagePlace place =
        place_of_page(options, loop, *http, {.read_znode = node_.read_znode, .may_write = options.page_writes});
    page_socket = avoid_server_certificate(options, place, node_.log);
    front_end_->operator_page = options.make_page(std::move(place));
    front_end_->tree_page = std::make_unique<TreePageAccess>(*front_end_->operator_page, *groups_.front()->service,
                                                             front_end_->signed_tokens.get(), loop);
    http = front_end_->tree_page.get();
  }
  front_end_->port = std::make_unique<ClientPort>(options, *front_end_->api, *http, loop, node_.log);
  QUORATE_TRY(front_end_->port->listen(options.listen_client_urls));
  QUORATE_TRY(front_end_->port->listen(options.listen_client_http_urls));
  if (page_socket) {
    QUORATE_TRY(front_end_->port->listen({*page_socket}));
    QUORATE_TRY(keep_private(*page_socket));
  }
  front_end_->monitoring_pages = std::make_unique<MonitoringPages>(*front_end_->pages);
  return front_end_->port->listen_for_pages(options.listen_metrics_urls, *front_end_->monitoring_pages);
}

void EtcdService::start(std::function<void()> ready) {
  env_posix::EventLoop& loop = *node_.home.loop;
  ready_ = std::move(ready);
  front_end_->probes = std::make_unique<PeerProbes>(node_.peers, [this] { return node_.host.member_urls(); });
  front_end_->readiness = std::make_unique<Readiness>(node_.identity, node_.host, *groups_.front()->service, loop, loop,
                                                      *front_end_->probes, node_.log, [this] { on_published(); });
  std::vector<std::string> client_urls;
  for (const Url& url : node_.options.advertise_client_urls) {
    client_urls.push_back(url.text());
  }
  front_end_->readiness->start(etcd::encode_published_member(node_.options.name, client_urls));
}

std::vector<GroupId> EtcdService::groups() const {
  std::vector<GroupId> ids;
  for (const auto& group : groups_) {
    ids.push_back(group->id);
  }
  return ids;
}

// ---- stop -----------------------------------------------------------------------------------------------

void EtcdService::begin_to_stop() {
  front_end_->api->set_serving(false);
  front_end_->port->begin_to_stop();
  front_end_->api->drain();
}

bool EtcdService::is_answering() const { return front_end_->api->waiting_calls() > 0; }

bool EtcdService::has_clients() const { return front_end_->port->has_clients(); }

void EtcdService::shut_down() {
  for (const auto& group : groups_) {
    group->service->shut_down();
  }
  front_end_->api->shut_down();
}

void EtcdService::close_front_end() {
  for (const auto& group : groups_) {
    group->compaction.reset();
    group->corruption.reset();
  }
  front_end_.reset();
}

service::KvService& EtcdService::first_store() const { return *groups_.front()->service; }

// ---- what others ask ------------------------------------------------------------------------------------

std::string EtcdService::name_of(NodeId member) const {
  return name_of_member(member, node_.identity, groups_.front()->store->members());
}

std::map<NodeId, Buffer> EtcdService::published_members() const {
  return groups_.empty() ? std::map<NodeId, Buffer>() : groups_.front()->store->members();
}

health::ServiceReport EtcdService::health() const {
  constexpr std::int32_t kNoSpaceAlarm = 1;  // etcdserverpb.AlarmType
  const kv::Store& store = *groups_.front()->store;
  health::ServiceReport report = etcd_health(static_cast<std::uint64_t>(store.revision()));
  report.setup = "--groups " + std::to_string(groups_.size());
  report.quorum_sizes = node_.identity.quorum_sizes;
  report.limits = front_end_->port->clients().reached_limits();
  for (const auto& group : groups_) {
    for (const kv::Alarm& alarm : group->store->alarms()) {
      report.alarms.push_back(etcd_alarm(alarm.type == kNoSpaceAlarm, name_of(NodeId(alarm.member))));
    }
  }
  return report;
}

etcd::NodeReport EtcdService::report_node() const {
  const health::NodeReport health = node_.health();
  return {.version = std::string(version_number()),
          .not_ready = health.not_ready,
          .disk_free_bytes = health.disk.free_bytes,
          .disk_bytes = health.disk.total_bytes,
          .warnings = node_.warnings(),
          .tree = node_.tree_members(),
          .health = health::encode_report(health)};
}

/// etcd's own checks cover the first service.
std::vector<http::ServiceCheck> EtcdService::check_other_services() const {
  std::vector<http::ServiceCheck> checks;
  for (health::ServiceCheck& check : health::check_services(node_.health())) {
    checks.push_back({std::move(check.service), std::move(check.failure)});
  }
  checks.erase(checks.begin());
  return checks;
}

void EtcdService::add_metrics(Metrics& metrics) const {
  std::uint64_t leader_changes = 0;
  for (const auto& group : groups_) {
    leader_changes += group->events->leader_changes();
  }
  add_etcd_metrics(metrics, {.self = node_.identity.self,
                             .api = *front_end_->api,
                             .health = front_end_->pages->health_counts(),
                             .engine_bytes = node_.records.size_bytes(),
                             .quota_bytes = node_.options.quota_backend_bytes < 0
                                                ? node_.options.quota_backend_bytes
                                                : static_cast<std::int64_t>(node_.options.quota_bytes()),
                             .leader_changes = leader_changes,
                             .snapshots = groups_.front()->events->snapshots(),
                             .stages = node_.host.put_stages(groups_.front()->id),
                             .service = *groups_.front()->service,
                             .features = node_.options.features,
                             .is_extensive = node_.options.has_extensive_metrics});
  if (front_end_->traces != nullptr) {
    front_end_->traces->add_metrics(metrics);
  }
  add_client_metrics(metrics, front_end_->port->clients());
}

}  // namespace quorate::server
