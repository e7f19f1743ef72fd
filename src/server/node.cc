#include "server/node.h"

#include <algorithm>
#include <atomic>
#include <utility>

#include "env/memory/record_store.h"
#include "env/posix/entropy.h"
#include "env/posix/tcp_transport.h"
#include "env/rocksdb/store.h"
#include "etcd/hosting/service.h"
#include "node/member_lookup.h"
#include "register/hosting/front.h"
#include "server/config/node_config.h"
#include "server/config/protocol_choice.h"
#include "server/data/node_home.h"
#include "server/data/unused_directory.h"
#include "server/extra_service_host.h"
#include "server/health/condition_watch.h"
#include "server/health/damage_report.h"
#include "server/listen/tls_setup.h"
#include "server/members/join.h"
#include "server/members/member_names.h"
#include "server/metrics/node_metrics.h"
#include "zookeeper/config/protocol.h"
#include "zookeeper/hosting/first_start.h"
#include "zookeeper/hosting/service.h"

namespace quorate::server {
namespace {

constexpr const char* kEngineDirectory = "engine";
// Followed by the number of the start that found the damage
const std::string kLaidAside = "engine.damaged-";
constexpr Duration kConnectTime = std::chrono::seconds(1);  // for a peer, beyond an election timeout; as in etcd
constexpr Duration kStopCheckInterval = std::chrono::milliseconds(50);  // how often a node checks whether to stop
constexpr Duration kStopStep = std::chrono::milliseconds(10);           // between two checks during an orderly stop
constexpr Duration kTransferPatience = std::chrono::seconds(2);         // time for another member to become leader
constexpr Duration kAnswerPatience = std::chrono::seconds(5);           // time for requests that have begun
constexpr Duration kClosePatience = std::chrono::seconds(1);  // time for clients without requests to close connections
constexpr Duration kLastAnswers = std::chrono::milliseconds(100);  // time to write them, before the loop ends

health::ServiceReport describe_absent_group(GroupId group) {
  if (is_zookeeper_group(group)) {
    return zookeeper_health(group);
  }
  return {.name = "the service of group " + std::to_string(group.value()),
          .start_with = "a program that has this service"};
}

}  // namespace

/// The members are constructed in this order, and destroyed in the reverse order.
struct Node::Parts {
  NodeHome home;
  std::unique_ptr<history::NodeHistory> history;
  env_posix::SystemEntropy entropy;
  storage::MemoryRecords memory_records;
  std::unique_ptr<env::RecordStore> records;
  std::unique_ptr<env_posix::TcpTransport> transport;
  std::unique_ptr<tls::TlsTransport> peers;  ///< on top of `transport`
  std::unique_ptr<node::Roster> roster;
  std::vector<std::unique_ptr<HostedService>> services;  ///< the protocol's own first
  const ZookeeperService* zookeeper = nullptr;           ///< one of them, if there is one
  std::unique_ptr<node::Admission> admission;            ///< null: only operators add members
  std::unique_ptr<node::MemberLookup> lookup;            ///< null: the members are fixed
  std::unique_ptr<group::Host> host;
  std::size_t services_ready = 0;
  bool is_ready = false;
  std::unique_ptr<ConditionWatch> conditions;  ///< set when this node runs
  TraceCounts traces;
  std::atomic<bool> stop_asked{false};
  bool stopping = false;
  Instant stop_began{};
};

Node::Node(ServeOptions options, const consensus::Protocol& protocol, ClusterIdentity identity, EventLog& log)
    : options_(std::move(options)),
      protocol_(protocol),
      identity_(std::move(identity)),
      log_(log),
      parts_(std::make_unique<Parts>()) {}

Node::~Node() { close(); }

void Node::close() {
  parts_->conditions.reset();
  parts_->admission.reset();
  parts_->lookup.reset();
  for (const auto& service : parts_->services) {
    service->close_front_end();
  }
  if (parts_->roster != nullptr) {
    parts_->roster->close();
  }
  parts_->host.reset();
  while (!parts_->services.empty()) {
    parts_->services.pop_back();  // later ones use the first one
  }
  parts_->records.reset();
}

Result<std::unique_ptr<Node>> Node::open(ServeOptions options, std::span<const ExtraService> extra, EventLog& log) {
  const Result<const consensus::Protocol*> protocol = choose_protocol(options);
  if (!protocol) {
    return std::unexpected(protocol.error());
  }
  Result<ClusterIdentity> identity = find_identity(options, **protocol, log);
  if (!identity) {
    return std::unexpected(identity.error());
  }
  if (!identity->founded && !(*protocol)->keeps_log()) {
    return fail(ErrorCode::invalid, "the members of a cluster of " + std::string((*protocol)->name()) +
                                        " are fixed when it is created: a node cannot join later; create a new cluster "
                                        "with all of them in --initial-cluster");
  }
  std::unique_ptr<Node> node(new Node(std::move(options), **protocol, std::move(*identity), log));
  Result<NodeHome> home = open_home(node->options_, node->identity_, **protocol, log);
  if (!home) {
    return std::unexpected(home.error());
  }
  node->parts_->home = std::move(*home);
  node->parts_->history = std::make_unique<history::NodeHistory>(*node->parts_->home.loop);
  node->parts_->history->add(history::EventKind::start, "started, version " QUORATE_VERSION);
  QUORATE_TRY(node->open_state(extra));
  QUORATE_TRY(node->open_front_ends());
  return node;
}

bool Node::are_records_damaged(const Error& why) const {
  if (parts_->records == nullptr) {
    return why.code == ErrorCode::corrupt;
  }
  return parts_->host != nullptr && parts_->host->found_damaged_records();
}

/// Members without a vote cannot restore the state of the only voter: nobody would lead them.
bool Node::is_only_voter() const { return first_membership(identity_).voters == std::vector<NodeId>{identity_.self}; }

/// Damaged records do not stop a node if the other members can restore its state.
Status Node::open_state(std::span<const ExtraService> extra) {
  const Status opened = open_records_and_groups(extra);
  if (opened || is_only_voter() || !are_records_damaged(opened.error())) {
    return opened;
  }
  QUORATE_TRY(lay_records_aside(opened.error()));
  return open_records_and_groups(extra);
}

Status Node::lay_records_aside(const Error& why) {
  close();
  const std::string aside = kLaidAside + std::to_string(parts_->home.directory->incarnation().value());
  QUORATE_TRY(parts_->home.files->rename(kEngineDirectory, aside));
  QUORATE_TRY(parts_->home.files->sync_directory(""));
  report_records_laid_aside(why, aside, log_);
  return {};
}

Status Node::open_records_and_groups(std::span<const ExtraService> extra) {
  QUORATE_TRY(open_records());
  QUORATE_TRY(open_host());
  QUORATE_TRY(open_services(extra));
  report_recovery();
  return {};
}

Status Node::open_records() {
  const Result<std::vector<std::string>> names = parts_->home.files->list("");
  if (!names) {
    return std::unexpected(names.error());
  }
  records_laid_aside_ =
      std::ranges::any_of(*names, [](const std::string& name) { return name.starts_with(kLaidAside); });
  if (options_.engine == "memory" || !protocol_.keeps_log()) {  // without a log, everything is in the cells
    parts_->records = std::make_unique<storage::MemoryRecordStore>(parts_->memory_records, *parts_->home.loop,
                                                                   *parts_->home.loop, parts_->entropy);
    return {};
  }
  engine_rocksdb::EngineHooks hooks;
  hooks.post = [poster = parts_->home.loop->shared_poster()](std::function<void()> work) {
    poster->post(std::move(work));
  };
  hooks.failed = [this](const Error& why) {
    read_damaged_records_ = why.code == ErrorCode::corrupt;
    on_stopped(why);
  };
  Result<std::unique_ptr<env::RecordStore>> records =
      engine_rocksdb::open_rocksdb_store(options_.data_dir + "/" + kEngineDirectory, {}, std::move(hooks));
  if (!records) {
    return std::unexpected(records.error());
  }
  parts_->records = std::move(*records);
  return {};
}

Status Node::open_host() {
  env_posix::EventLoop& loop = *parts_->home.loop;
  parts_->peers.reset();
  parts_->transport =
      std::make_unique<env_posix::TcpTransport>(loop, kConnectTime + std::chrono::milliseconds(options_.election_ms));
  Result<std::unique_ptr<tls::TlsTransport>> peers =
      add_tls(TlsSide::peers, options_, loop, *parts_->transport, log_, [] {});
  if (!peers) {
    return std::unexpected(peers.error());
  }
  parts_->peers = std::move(*peers);
  group::HostConfig config = host_config_of(options_, identity_, protocol_, parts_->home.instance);
  config.records_laid_aside = records_laid_aside_;
  const group::Environment environment{
      loop, loop, parts_->entropy, *parts_->home.files, *parts_->peers, *parts_->records, *this};
  Result<std::unique_ptr<group::Host>> host = group::Host::open(std::move(config), environment, *this);
  if (!host) {
    return std::unexpected(host.error());
  }
  parts_->host = std::move(*host);
  return {};
}

/// The page has no login for clients of ZooKeeper.
ZnodeReader Node::znode_reader() const {
  if (!options_.zookeeper_listen || !options_.zookeeper.required_schemes.empty()) {
    return nullptr;
  }
  return
      [this](const std::string& path, const std::string& after) { return parts_->zookeeper->report_node(path, after); };
}

node::Surroundings Node::surroundings() const {
  env_posix::EventLoop& loop = *parts_->home.loop;
  return {identity_.self, std::chrono::milliseconds(options_.election_ms), loop, loop, notices_to(log_)};
}

NodeContext Node::context() {
  return {
      .options = options_,
      .protocol = protocol_,
      .identity = identity_,
      .home = parts_->home,
      .records = *parts_->records,
      .peers = *parts_->peers,
      .host = *parts_->host,
      .roster = *parts_->roster,
      .log = log_,
      .traces = *this,
      .history = *parts_->history,
      .metrics = [this] { return metrics_text(); },
      .condition = [this] { return condition(); },
      .health = [this] { return parts_->conditions->report(); },
      .warnings = [this] { return parts_->conditions->warnings(); },
      .tree_members =
          [this] { return parts_->zookeeper == nullptr ? consensus::Membership() : parts_->zookeeper->membership(); },
      .read_znode = znode_reader(),
      .failed = [this](const Error& why) { on_stopped(why); },
      .removed =
          [this](std::string_view why) {
            if (!is_member_of_a_group()) {  // else the host says so when that group has removed it too
              on_removed(why);
            }
          }};
}

/// Another group than etcd's may need the vote of a removed member until the new members have caught up. A
/// removal that is not committed there may be in this member's log alone.
bool Node::is_member_of_a_group() const {
  bool is_member = false;
  for_each_group([&](GroupId, const consensus::CoreStatus& status) {
    is_member = is_member || status.membership.contains(identity_.self) || status.is_changing_members;
  });
  return is_member;
}

Status Node::open_services(std::span<const ExtraService> extra) {
  parts_->roster = std::make_unique<node::Roster>(surroundings());
  EtcdService* members = nullptr;
  if (protocol_.keeps_log()) {
    auto etcd = std::make_unique<EtcdService>(context());
    members = etcd.get();
    parts_->services.push_back(std::move(etcd));
    if (serves_zookeeper(options_)) {
      auto zookeeper = std::make_unique<ZookeeperService>(context());
      parts_->zookeeper = zookeeper.get();
      parts_->services.push_back(std::move(zookeeper));
    }
    for (const ExtraService& service : extra) {
      parts_->services.push_back(std::make_unique<ExtraServiceHost>(context(), service));
    }
  } else if (serves_zookeeper(options_)) {
    return fail(ErrorCode::invalid,
                "--zookeeper-listen needs a protocol with a log; " + std::string(protocol_.name()) + " has none");
  } else if (extra.empty()) {
    parts_->services.push_back(std::make_unique<RegisterFront>(context()));
  } else {
    return fail(ErrorCode::invalid, "the service " + extra.front().name + " needs a protocol with a log; " +
                                        std::string(protocol_.name()) + " has none");
  }
  for (const auto& service : parts_->services) {
    QUORATE_TRY(service->open_groups());
  }
  const Status is_member = members == nullptr || is_member_of_a_group() ? Status() : members->learn_members();
  const bool has_list = !options_.zookeeper_config.empty();
  if (members != nullptr) {
    parts_->lookup = std::make_unique<node::MemberLookup>(surroundings(), identity_.cluster, parts_->roster->members(),
                                                          *parts_->host, *parts_->peers,
                                                          has_list ? admission_config_of(options_).read_list : nullptr);
  }
  if (members == nullptr || !has_list) {
    return is_member;
  }
  open_admission();
  if (!is_member) {
    on_removed("its data say so");
  }
  return {};
}

void Node::open_admission() {
  node::AdmissionConfig config = admission_config_of(options_);
  config.begin_again = [this] {
    if (asks_before_founding(options_) && is_unused(options_.data_dir)) {
      log_.info("this server has no data, and another one refuses it: it asks again who it is");
      sequel_ = Sequel::begin_again;
    }
  };
  parts_->admission = std::make_unique<node::Admission>(surroundings(), std::move(config), *parts_->roster,
                                                        *parts_->host, *parts_->peers);
}

group::JoinAnswer Node::on_join_asked(std::string_view question) {
  if (parts_->stopping && !options_.zookeeper_config.empty()) {
    return {.standing = group::Standing::awaited};  // another server will answer
  }
  return parts_->admission == nullptr ? group::JoinAnswer() : parts_->admission->consider(question);
}

template <class Visit>
void Node::for_each_group(const Visit& visit) const {
  for (const auto& service : parts_->services) {
    for (const GroupId group : service->groups()) {
      visit(group, parts_->host->status(group));
    }
  }
}

void Node::report_recovery() {
  if (options_.force_new_cluster) {
    log_.warn("--force-new-cluster: this is the only member now",
              {{"next", "never start the former members with their old data, and remove the flag"}});
  }
  const storage::Recovery& recovery = parts_->host->recovery();
  log_.info("log recovered",
            {{"frames", std::to_string(recovery.frames)}, {"torn_bytes", std::to_string(recovery.torn_bytes)}});
  report_damage(recovery, log_);
  for_each_group([this](GroupId group, const consensus::CoreStatus& status) {
    if (status.loss.kind != consensus::Loss::Kind::none) {
      report_loss(group, status, log_);
    }
  });
}

/// Keys that nobody serves would look lost to clients. The data of another service can wait until that service is back.
Status Node::check_absent_groups() const {
  for (const GroupId group : parts_->host->absent_groups()) {
    if (group < kFirstExtraGroup && !is_zookeeper_group(group)) {
      return fail(ErrorCode::invalid, "the log has data of group " + std::to_string(group.value()) +
                                          ", but this node is to serve fewer groups: start it with --groups as before");
    }
  }
  return {};
}

Status Node::open_front_ends() {
  QUORATE_TRY(check_absent_groups());
  for (const auto& service : parts_->services) {
    QUORATE_TRY(service->open_front_end());
  }
  QUORATE_TRY(parts_->host->start());
  log_.info("listening", {{"clients", join(options_.listen_client_urls)}, {"peers", join(options_.listen_peer_urls)}});
  return {};
}

// ---- running --------------------------------------------------------------------------------------------

Status Node::run() {
  parts_->conditions = std::make_unique<ConditionWatch>(ConditionWatch::Subject{
      .node = context(), .services = parts_->services, .describe_absent = describe_absent_group});
  parts_->roster->start([this] { on_service_ready(); });
  for (const auto& service : parts_->services) {
    service->start([this] { on_service_ready(); });
  }
  watch_for_stop(0);
  parts_->home.loop->run();
  if (ended_) {
    log_.info("stopped");
  } else if ((read_damaged_records_ || parts_->host->found_damaged_records()) && !is_only_voter()) {
    QUORATE_TRY(lay_records_aside(ended_.error()));  // so that the next start gets the state from the other members
  }
  return ended_;
}

void Node::on_service_ready() {
  const std::size_t services_and_roster = parts_->services.size() + 1;
  if (++parts_->services_ready < services_and_roster || parts_->stopping) {
    return;
  }
  if (protocol_.keeps_log()) {
    log_.info("published local member to cluster through raft", {{"local-member-id", hex_id(identity_.self.value())}});
  }
  log_.info("ready to serve client requests", {{"clients", join(options_.listen_client_urls)}});
  parts_->home.systemd->ready();
  parts_->is_ready = true;
}

NodeCondition Node::condition() const {
  return {.is_ready = parts_->is_ready && !parts_->stopping, .is_stopping = removed_ || parts_->stopping};
}

std::string Node::name_of(NodeId member) const {
  return name_of_member(
      member, identity_,
      parts_->services.empty() ? std::map<NodeId, Buffer>() : parts_->services.front()->published_members());
}

// ---- stop -----------------------------------------------------------------------------------------------

void Node::stop() noexcept { parts_->stop_asked = true; }

Node::Sequel Node::sequel() const { return parts_->stop_asked ? Sequel::exit : sequel_; }

Result<bool> Node::finish(std::unique_ptr<Node> node) {
  const Sequel sequel = node->sequel();
  const ServeOptions options = node->options_;
  const NodeId member = node->identity_.self;
  EventLog& log = node->log_;
  std::set<NodeId> old_ids = sequel == Sequel::exit ? std::set<NodeId>() : node->parts_->roster->members().all_ids();
  node.reset();
  if (sequel == Sequel::wait_until_added) {
    QUORATE_TRY(wait_until_added_again(options, member, std::move(old_ids), log));
  }
  return sequel != Sequel::exit;
}

/// A signal handler may do almost nothing: it only sets a flag, which the loop checks.
void Node::watch_for_stop(std::uint64_t) {
  if ((parts_->stop_asked || removed_ || sequel_ != Sequel::exit) && !parts_->stopping) {
    parts_->stopping = true;
    begin_to_stop();
    return;
  }
  (void)parts_->home.loop->arm(parts_->home.loop->now() + kStopCheckInterval,
                               Callback<>::to<&Node::watch_for_stop>(this));
}

/// True if this node leads a group that has other members, one of which could lead it.
bool Node::leads_others() const {
  bool leads = false;
  for_each_group([&leads](GroupId, const consensus::CoreStatus& status) {
    leads = leads || (status.role == consensus::Role::leader && status.membership.voters.size() > 1);
  });
  return leads;
}

void Node::begin_to_stop() {
  log_.info("stopping", {{"why", removed_                   ? "removed from the cluster"
                                 : sequel() == Sequel::exit ? "signal"
                                                            : "to begin again"}});
  if (sequel() == Sequel::exit) {
    parts_->home.systemd->stopping();
  }
  parts_->admission.reset();
  parts_->lookup.reset();
  parts_->stop_began = parts_->home.loop->now();
  for (const auto& service : parts_->services) {
    service->begin_to_stop();
  }
  for_each_group([this](GroupId group, const consensus::CoreStatus& status) {
    if (status.role == consensus::Role::leader) {
      parts_->host->replica(group).transfer_leadership(NodeId());
    }
  });
  end_when_answered(0);
}

/// A client closes its connection after its last answer. Before that, requests may arrive that it sent before it read
/// GOAWAY.
void Node::end_when_answered(std::uint64_t) {
  env_posix::EventLoop& loop = *parts_->home.loop;
  const Duration passed = loop.now() - parts_->stop_began;
  const auto any = [this](bool (HostedService::*is)() const) {
    return std::ranges::any_of(parts_->services, [is](const auto& service) { return ((*service).*is)(); });
  };
  const bool is_leading = leads_others() && passed < kTransferPatience;
  const bool is_answering = any(&HostedService::is_answering) && passed < kAnswerPatience;
  const bool has_clients = any(&HostedService::has_clients);
  if (is_leading || is_answering || (has_clients && passed < kClosePatience)) {
    (void)loop.arm(loop.now() + kStopStep, Callback<>::to<&Node::end_when_answered>(this));
    return;
  }
  for (const auto& service : parts_->services) {
    service->shut_down();
  }
  (void)loop.arm(loop.now() + (has_clients ? kLastAnswers : Duration()), Callback<>::to<&Node::leave_loop>(this));
}

void Node::leave_loop(std::uint64_t) { parts_->home.loop->stop(); }

void Node::on_stopped(const Error& why) {
  log_.error("this node cannot go on", {{"error", why.text}});
  ended_ = std::unexpected(why);
  parts_->home.loop->stop();
}

void Node::on_peer_rejected(NodeId node, std::string_view why) {
  log_.warn("peer rejected", {{"member", name_of(node)}, {"why", std::string(why)}});
  if (parts_->admission != nullptr) {
    parts_->admission->on_peer_rejected();
  }
}

/// Scripts wait for these texts of etcd: docs/operating/operations.md, "Lines that scripts wait for".
void Node::on_link_news(NodeId node, peer::LinkNews news) {
  const Field self{"local-member-id", hex_id(identity_.self.value())};
  const Field other{"remote-peer-id", hex_id(node.value())};
  switch (news) {
    case peer::LinkNews::established:
      log_.info("established TCP streaming connection with remote peer", {self, other});
      break;
    case peer::LinkNews::taken_for_another: log_.warn("ignored streaming request; ID mismatch", {self, other}); break;
    case peer::LinkNews::other_cluster:
      log_.warn("request sent was ignored by remote peer due to cluster ID mismatch",
                {self, other, {"error", "cluster ID mismatch"}});
      break;
  }
}

/// A server of a zoo.cfg does not end if clients may add it again, as in ZooKeeper. Nor does it end if somebody has
/// started it after its removal.
void Node::on_removed(std::string_view why) {
  if (!removed_) {
    removed_ = true;
    log_.warn("this member was removed from the cluster",
              {{"member", hex_id(identity_.self.value())},
               {"cluster", hex_id(identity_.cluster.value())},
               {"error", "the member has been permanently removed from the cluster"},
               {"why", std::string(why)},
               {"next", "to use this machine again, remove '" + options_.data_dir +
                            "' and add it as a new member (etcdctl member add)"}});
    if (asks_before_founding(options_) && (options_.zookeeper.allows_reconfig || !parts_->is_ready)) {
      sequel_ = Sequel::wait_until_added;
    }
  }
}

void Node::trace(const TraceEvent& event) { parts_->traces.count(event); }

std::string Node::metrics_text() const {
  Metrics metrics;
  for (const auto& service : parts_->services) {
    service->add_metrics(metrics);
  }
  add_node_metrics(metrics, {.self = identity_.self,
                             .version = options_.run_as_version,
                             .links = parts_->host->links(),
                             .log = parts_->host->log_stats(),
                             .files = parts_->home.files->stats(),
                             .write_times = parts_->home.files->write_times(),
                             .flush_times = parts_->host->flush_times(),
                             .heartbeat_interval = std::chrono::milliseconds(options_.heartbeat_ms),
                             .election_timeout = std::chrono::milliseconds(options_.election_ms),
                             .damaged_places = parts_->host->recovery().damage.size(),
                             .groups_in_repair = parts_->host->groups_in_repair(),
                             .traces = parts_->traces});
  return metrics.text();
}

}  // namespace quorate::server
