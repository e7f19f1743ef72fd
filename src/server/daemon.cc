#include "server/daemon.h"

#include <cstdlib>
#include <tuple>
#include <utility>

#include "base/quoting.h"
#include "base/text.h"
#include "cluster/discovery/forcing_order.h"
#include "env/posix/process_limits.h"
#include "node/member_group.h"
#include "server/check_files.h"
#include "server/config/members_file.h"
#include "server/config/node_config.h"
#include "server/data/rejoin.h"
#include "server/data/unused_directory.h"
#include "server/listen/tls_setup.h"
#include "server/members/local_facts.h"
#include "server/members/one_time_flag.h"
#include "server/members/other_data.h"
#include "server/members/server_file_bootstrap.h"
#include "server/members_port.h"
#include "server/metrics/member_metrics.h"
#include "server/operator_calls.h"
#include "server/process/entry_skip.h"

namespace quorate::server {
namespace {

constexpr Duration kConnectTime = std::chrono::seconds(1);              // to dial a peer, plus an election timeout
constexpr Duration kStopCheckInterval = std::chrono::milliseconds(50);  // how often a node checks whether to stop

/// A fork in a group of which this member knows no leader. A side with a leader is never given up.
std::optional<peer::Divergence> fork_to_give_up(const group::Host& host) {
  for (const auto& [peer, refusal] : host.history().diverged_peers) {
    const GroupId group = refusal.divergence.group;
    if (refusal.code == peer::RefusalCode::forked && (!host.has_group(group) || host.status(group).leader.is_none())) {
      return refusal.divergence;
    }
  }
  return std::nullopt;
}

void warn_of_new_cluster(const MemberOptions& member, ClusterId cluster, EventLog& log) {
  log.warn("--force-new-cluster: this is now the only member",
           {{"cluster", hex(cluster.value())},
            {"means", "the cluster has a new ID, so the former members reject this member"},
            {"next", member.force_new_cluster
                         ? "remove the flag; a former member can rejoin only with an empty data directory"
                         : "remove the line from the members file; empty servers now join by themselves"}});
}

}  // namespace

// ---- start ----------------------------------------------------------------------------------------------

Daemon::Daemon(const ServerOptions& options, std::span<Product* const> products, const consensus::Protocol& protocol,
               cluster::Opening opening, NodeResources resources, EventLog& log, SystemdNotifier& systemd)
    : options_(options),
      products_(products),
      protocol_(protocol),
      opening_(std::move(opening)),
      log_(log),
      systemd_(systemd),
      resources_(std::move(resources)),
      loop_(*resources_.loop) {}

Result<std::unique_ptr<Daemon>> Daemon::open(const ServerOptions& options, std::span<Product* const> products,
                                             const consensus::Protocol& protocol,
                                             const cluster::StartSettings& settings, cluster::Opening opening,
                                             EventLog& log, SystemdNotifier& systemd) {
  Result<NodeResources> resources = open_node_resources(options.member, opening.identity, protocol, log);
  QUORATE_TRY(resources);
  if (is_rejoin_requested(options.member.data_dir) && !has_open_fork(options.member.data_dir)) {
    QUORATE_TRY(rejoin(options.member.data_dir, *resources->files));
    log.warn("this member rejoins; its quarantined data was moved to a subdirectory of the data directory");
  }
  if (opening.forces_new_cluster) {
    opening.identity.cluster = ClusterId(posix::SystemEntropy().between(1, UINT64_MAX - 1));
  }
  std::unique_ptr<Daemon> daemon(
      new Daemon(options, products, protocol, std::move(opening), std::move(*resources), log, systemd));
  QUORATE_TRY(daemon->open_audit_log());
  daemon->ended_ = daemon->open_node(settings);
  if (!daemon->has_damaged_records()) {
    QUORATE_TRY(daemon->ended_);
  }
  return daemon;
}

cluster::LogFacts Daemon::log_facts() const {
  if (!ended_) {
    // Without a readable log nobody knows who could repair the records, so their damage is reported.
    Result<cluster::CurrentMembers> logged = read_logged_members(options_.member, identity_);
    return {.current = std::move(logged).value_or(cluster::CurrentMembers()),
            .records = ended_,
            .stores_set_aside = records_.count_set_aside().value_or(0)};
  }
  cluster::LogFacts facts = node_->log_facts();
  add_listed_names(facts.current, options_.member);
  facts.is_skip_due = options_.member.skip_entry && is_due(*options_.member.skip_entry, *resources_.directory);
  return facts;
}

Status Daemon::skip_entries() {
  QUORATE_TRY(check_skip(*options_.member.skip_entry, *node_));
  close();
  resources_.files.reset();  // ends the background work on the log's files
  return server::skip_entries(*options_.member.skip_entry, *resources_.directory, log_);
}

Status Daemon::start(bool has_data) {
  const MemberOptions& member = options_.member;
  QUORATE_TRY(OneTimeFlag::force_new_cluster(member, resources_.directory->cluster()).on_start(has_data, log_));
  QUORATE_TRY(OneTimeFlag::force_new_peer_urls(member).on_start(has_data, log_));
  if (member.skip_entry) {
    log_.warn("--skip-entry has been used, or names another cluster", {{"next", "remove the flag"}});
  }
  for (ServiceFrontend* front : frontends_) {
    QUORATE_TRY(front->listen());
  }
  // Store the new cluster id last, so that the node can still rejoin its former peers if a step above fails.
  if (opening_.forces_new_cluster) {
    QUORATE_TRY(resources_.directory->change_cluster(identity_.cluster));
    warn_of_new_cluster(member, identity_.cluster, log_);
  }
  QUORATE_TRY(node_->start());
  log_.info("listening",
            {{"clients", urls_text(options_.clients.listen_urls)}, {"peers", urls_text(options_.peers.listen_urls)}});
  return {};
}

Status Daemon::open_audit_log() {
  Result<AuditOutputs> outputs = AuditOutputs{log_.outputs()};
  if (!options_.log.audit.output.empty()) {
    outputs = open_audit_output(options_.log.audit, options_.log.outputs);
  }
  QUORATE_TRY(outputs);
  audit_log_ = std::make_unique<AuditLog>(std::move(*outputs));
  return {};
}

void Daemon::on_second(std::uint64_t) {
  audit_log_->tick();
  if (systemd_.is_enabled() && !node_->is_stopping()) {
    const std::string reason = node_->health().report().not_ready;
    systemd_.set_activity(reason.empty() ? "" : "not ready: " + reason);
  }
  if (was_ready_) {
    last_members_.update(node_->log_facts().current);
  }
  (void)loop_.arm(loop_.now() + std::chrono::seconds(1), Callback<>::to<&Daemon::on_second>(this));
}

Status Daemon::open_node(const cluster::StartSettings& settings) {
  Result<node::NodeOptions> options = node_options();
  QUORATE_TRY(options);
  options->start = settings;
  QUORATE_TRY(records_.open(protocol_, [this](const Error& reason) { on_failed(reason); }));
  transport_ = std::make_unique<posix::TcpTransport>(loop_, kConnectTime + options->core.election_timeout);
  transport_->accept_below(admission::descriptor_ceilings(posix::descriptor_limit()).peers);
  TlsTransportOrError peers = add_peer_tls(options_.peers, options_.member.data_dir, loop_, *transport_, log_);
  QUORATE_TRY(peers);
  peers_ = std::move(*peers);
  if (const char* const path = std::getenv(FaultFile::kVariable); path != nullptr) {
    faults_ = std::make_unique<FaultFile>(path, resources_, *peers_, log_);
  }
  env::Transport& links = faults_ == nullptr ? *peers_ : faults_->transport();
  const group::Environment environment{
      loop_, loop_, entropy_, *resources_.files, links, records_.store(), *this, compressor_.get()};
  node_ = std::make_unique<node::Node>(std::move(*options), environment, static_cast<node::NodeEvents&>(*this));
  node_->history().add(history::EventKind::start, "started, version " QUORATE_VERSION);
  return open_services();
}

Result<node::NodeOptions> Daemon::node_options() {
  const Result<std::size_t> set_aside = records_.count_set_aside();
  QUORATE_TRY(set_aside);
  node::NodeOptions options = node_options_of(options_);
  options.identity = identity_;
  options.host.member_urls = last_members_.found().value_or(cluster::CurrentMembers()).urls();
  options.new_addresses = opening_.new_addresses;
  options.cores = protocol_.cores;
  options.host.mesh.instance = resources_.instance;
  options.host.force_new_cluster = opening_.forces_new_cluster;
  options.advice_to_continue = advice_to_continue(options_.member, identity_.quorum_sizes);
  const auto can_commit_alone = [&] {
    return protocol_.keeps_log() && !protocol_.cores.uses_members_before_commit && identity_.quorum_sizes.fit(1);
  };
  options.host.commits_forced_change = opening_.forces_new_cluster && can_commit_alone();
  options.host.records_quarantined = *set_aside > 0;
  if (const MemberOptions& member = options_.member; member.server_file) {
    const auto restart_bootstrap = [this] {
      if (cluster::searches_peers(node_->options().start) && is_unused(options_.member.data_dir)) {
        log_.info("this server has no data and was rejected by a peer; restarting bootstrap");
        next_action_ = NextAction::restart_bootstrap;
      }
    };
    const auto read_list = [this, &member, last_error = std::make_shared<std::string>()] {
      if (member.server_file->is_authoritative) {
        const Result<MembersFile> file = read_members_file(member.members_file);
        if (const std::string error = file ? "" : file.error().text;
            std::exchange(*last_error, error) != error && !file) {
          log_.warn("the members file is invalid; its last valid content stays in force", {{"error", error}});
        }
      }
      return read_server_list(member);
    };
    options.auto_join = {.own_urls = urls_text(member.advertise_peer_urls),
                         .read_list = read_list,
                         .list_decides_addresses = !member.server_file->clients_change_members,
                         .is_authoritative = member.server_file->is_authoritative,
                         .recovery_id = cluster::recovery_id_of(
                             identity_.cluster, resources_.directory->data_dir_id() + refused_orders(member.data_dir)),
                         .member_command = "quorate member --endpoints=" + urls_text(options_.clients.listen_urls),
                         .restart_bootstrap = restart_bootstrap};
  }
  return options;
}

/// Makes an older program refuse the directory, before it opens the storage engine and takes newer files for damage.
void Daemon::record_cluster_version() {
  const bool is_running = resource_monitor_ != nullptr && ended_.has_value();
  if (!is_running || !protocol_.keeps_log()) {
    return;
  }
  if (const Status recorded = resources_.directory->require_version(node_->host().known_cluster_version()); !recorded) {
    on_failed(recorded.error());
  }
}

Status Daemon::open_services() {
  const auto ui_handlers = [this] {
    ui::ApiHandlers parts;
    for (const ServiceFrontend* front : frontends_) {
      front->add_ui_handlers(parts);
    }
    return parts;
  };
  const auto operator_calls = [this] {
    const auto reopen = [this](const group::QuorumRecovery& recovery) { restart_for(recovery); };
    return operator_calls_of({*node_, options_, protocol_, admission_, frontends_}, reopen);
  };
  const ServiceContext context{.node = *node_,
                               .protocol = protocol_,
                               .member = options_.member,
                               .peers = options_.peers,
                               .clients = options_.clients,
                               .resources = resources_,
                               .log = log_,
                               .audit_log = *audit_log_,
                               .is_audited = !options_.log.audit.output.empty(),
                               .client_memory = client_memory_,
                               .connections = connections_,
                               .admission = admission_,
                               .metrics = [this] { return metrics_text(); },
                               .ui_handlers = ui_handlers,
                               .operator_calls = operator_calls,
                               .client_api = [this] { return frontends_.front()->client_api(); }};
  std::vector<std::unique_ptr<node::Service>> services;
  for (Product* product : products_) {
    Result<std::unique_ptr<HostedService>> service = product->make_service(context);
    if (!service) {
      frontends_.clear();  // they are destroyed with `services`
      return std::unexpected(service.error());
    }
    if (*service != nullptr) {
      frontends_.push_back(service->get());
      services.push_back(std::move(*service));
    }
  }
  if (protocol_.keeps_log() && (services.empty() || !services.front()->owns_membership())) {
    members_port_ = make_members_port(context);
    frontends_.push_back(members_port_.get());
  }
  return node_->open(std::move(services));
}

void Daemon::restart_for(const group::QuorumRecovery& recovery) {
  log_.warn("an operator recovers the cluster's quorum; this member restarts",
            {{"cluster", hex(recovery.cluster.value())},
             {"lost", join(recovery.lost, ",", [this](NodeId lost) { return node_->name_of(lost); })},
             {"step", recovery.is_frozen() ? "1 of 2" : "2 of 2"}});
  node_->begin_graceful_stop();
  next_action_ = NextAction::reopen;
}

bool Daemon::has_damaged_records() const {
  return records_.is_damaged() || (node_ != nullptr && node_->found_damaged_records());
}

Status Daemon::set_records_aside(const Error& reason) {
  QUORATE_TRY(last_members_.write(log_facts().current));  // the repair may drop log entries with URLs
  close();
  return records_.set_aside(reason, log_);
}

void Daemon::close() {
  for (ServiceFrontend* frontend : std::exchange(frontends_, {})) {
    frontend->release_client_api();
  }
  resource_monitor_.reset();
  file_monitor_.reset();
  members_port_.reset();
  node_.reset();
  records_.close();
}

// ---- running --------------------------------------------------------------------------------------------

Status Daemon::run() {
  client_memory_.set_max_write_bytes(node_->options().service.max_forwarded_bytes());
  resource_monitor_ = std::make_unique<ResourceMonitor>(options_, loop_, node_->host(), client_memory_, connections_);
  file_monitor_ = std::make_unique<FileMonitor>(options_, tls_ports_of(options_, products_), loop_);
  restore_backup_points();
  on_second(0);
  watch_for_stop(0);
  loop_.run();
  systemd_.leave_loop();
  systemd_.set_activity("closing its files");
  if (ended_) {
    if (was_ready_) {
      last_members_.update(node_->log_facts().current);
    }
    // Without the file, the member only knows of no backup until the next report.
    std::ignore = save_backup_points(options_.member.data_dir, identity_.cluster, std::move(points_at_stop_));
    log_.info("stopped");
  } else if (has_damaged_records()) {
    QUORATE_TRY(cluster::check_repair(identity_.self, log_facts()));
    QUORATE_TRY(set_records_aside(ended_.error()));  // so that the next start fetches the state from other members
  }
  return ended_;
}

void Daemon::restore_backup_points() {
  for (const BackupPoint& point : take_backup_points(options_.member.data_dir, identity_.cluster)) {
    if (health::BackupStatus* const status = node_->health().find_backup(point.service)) {
      status->on_restorable(point.restorable_ms, point.max_age_ms, loop_.wall().unix_ms);
    }
  }
}

std::vector<BackupPoint> Daemon::backup_points() const {
  std::vector<BackupPoint> points;
  for (const auto& service : node_->services()) {
    if (const health::BackupStatus backup = node_->health().backup_of(service->name()); backup.restorable_ms() != 0) {
      points.push_back({service->name(), backup.restorable_ms(), backup.max_age_ms()});
    }
  }
  return points;
}

void Daemon::on_ready() {
  if (opening_.forces_new_cluster) {
    OneTimeFlag::force_new_cluster(options_.member, identity_.cluster).record_use(log_);
  }
  if (protocol_.keeps_log()) {
    log_.info("published local member to cluster through raft", {{"local-member-id", hex(identity_.self.value())}});
  }
  log_.info("ready to serve client requests", {{"clients", urls_text(options_.clients.listen_urls)}});
  systemd_.ready();
  was_ready_ = true;
  crash_record_.end_later();
}

void Daemon::on_moved() {
  OneTimeFlag::force_new_peer_urls(options_.member).record_use(log_);
  if (!opening_.forces_new_cluster) {
    log_.info("the members have the peer URLs of --initial-cluster now", {{"next", "remove --force-new-peer-urls"}});
  }
}

void Daemon::on_failed(const Error& reason) {
  log_.error("this node cannot continue", {{"error", reason.text}});
  ended_ = std::unexpected(reason);
  loop_.stop();
}

void Daemon::on_lost_data(const Error& reason) {
  if (const Status marked = mark_superseded(options_.member.data_dir, reason); !marked) {
    log_.error("do not start this member again", {{"why", marked.error().text}});
  }
  on_failed(reason);
}

/// Reopening closes all client connections, sessions and watches, and a node serves nothing until it has caught up.
void Daemon::on_must_restart(const Error& reason) {
  log_.error("this node stops serving, and restarts", {{"why", reason.text}});
  next_action_ = NextAction::reopen;
  node_->shut_down();
  loop_.stop();
}

/// Logs a link event in etcd's words, which scripts wait for: docs/operating/monitoring.md#log-lines-for-scripts.
void Daemon::on_link_event(NodeId peer, peer::LinkEvent update) {
  const Field self{"local-member-id", hex(identity_.self.value())};
  const Field other{"remote-peer-id", hex(peer.value())};
  switch (update) {
    case peer::LinkEvent::established:
      log_.info("established TCP streaming connection with remote peer", {self, other});
      break;
    case peer::LinkEvent::id_mismatch: log_.warn("ignored streaming request; ID mismatch", {self, other}); break;
    case peer::LinkEvent::other_cluster:
      log_.warn("request sent was ignored by remote peer due to cluster ID mismatch",
                {self, other, {"error", "cluster ID mismatch"}});
      break;
  }
}

/// Called when this member was removed from the cluster. A member configured by a ServerFile then waits to be added
/// again, if clients may change the membership (as in ZooKeeper) or if it was removed before this start.
void Daemon::on_removed(std::string_view reason) {
  const MemberOptions& member = options_.member;
  is_removed_ = true;
  log_.warn("this member was removed from the cluster",
            {{"member", hex(identity_.self.value())},
             {"cluster", hex(identity_.cluster.value())},
             {"error", "the member has been permanently removed from the cluster"},
             {"why", std::string(reason)},
             {"next", !member.members_file.empty()
                          ? "no action needed: it joins as a new member whenever the members file lists it"
                          : "to reuse this machine, " + node_options_of(options_).advice_after_removal}});
  const auto may_be_added_again = [&] {
    return member.server_file->clients_change_members || member.server_file->is_authoritative || !was_ready_;
  };
  if (cluster::searches_peers(node_->options().start) && may_be_added_again()) {
    next_action_ = NextAction::wait_until_added;
  }
}

history::Reading Daemon::read_syncs() {
  const posix::FileStats& files = resources_.files->stats();
  return {.syncs = files.syncs.load(),
          .sync_time = Duration(files.sync_nanoseconds.load()),
          .longest_sync = resources_.files->take_longest_sync(),
          .commit = {},
          .round_trips = {}};
}

std::vector<health::ResourceUsage> Daemon::client_resources() const {
  return resource_monitor_ == nullptr ? std::vector<health::ResourceUsage>() : resource_monitor_->usage();
}

void Daemon::report_files(health::NodeReport& report) const {
  if (file_monitor_ != nullptr) {
    file_monitor_->add_to(report);
  }
}

std::vector<peer::MemberNames> Daemon::configured_names() const {
  std::vector<peer::MemberNames> names;
  for (const cluster::ListedServer& server : server_list_of(options_.member.initial_cluster)) {
    names.push_back({NodeId(), server.name, server.urls});
  }
  return names;
}

health::ServiceReport Daemon::describe_absent(GroupId group) const {
  return describe(group, products_).value_or(NodeEvents::describe_absent(group));
}

/// Logs at most one line per second. Evictions that are not logged are still counted in the metric.
void Daemon::log_evicted_client(std::string_view remote, std::size_t bytes) {
  if (loop_.now() < next_eviction_log_) {
    return;
  }
  next_eviction_log_ = loop_.now() + std::chrono::seconds(1);
  log_.warn(
      "client memory is short; closed a connection that was too slow, or that flooded the node",
      {{"remote", std::string(remote)},
       {"held bytes", std::to_string(bytes)},
       {"limit bytes", std::to_string(client_memory_.limit_bytes())},
       {"next", "find out why this client sends so much data or reads so slowly, or raise --max-client-memory-bytes"}});
}

std::string Daemon::metrics_text() const {
  Metrics metrics;
  for (const ServiceFrontend* front : frontends_) {
    front->add_metrics(metrics);
  }
  add_member_metrics(metrics, {*node_, options_, *resources_.files, *audit_log_, client_memory_, admission_, traces_});
  return metrics.text();
}

// ---- stop -----------------------------------------------------------------------------------------------

/// Polls the flag that the signal handler sets, since a handler cannot safely do more.
void Daemon::watch_for_stop(std::uint64_t) {
  systemd_.note_loop_heartbeat();
  record_cluster_version();
  if (is_rejoin_requested(options_.member.data_dir)) {
    if (node_->host().history().quarantine) {
      next_action_ = NextAction::reopen;
    } else if (const std::optional<peer::Divergence> fork = fork_to_give_up(node_->host())) {
      node_->host().quarantine(*fork);
    } else if (rejoin(options_.member.data_dir, *resources_.files)) {  // without a quarantine, this drops the request
      log_.warn("this member does not rejoin, because it is not quarantined and has no fork without a leader");
    }
  }
  if (stop_requested_ || is_removed_ || next_action_ != NextAction::exit) {
    begin_graceful_stop();
  } else {
    (void)loop_.arm(loop_.now() + kStopCheckInterval, Callback<>::to<&Daemon::watch_for_stop>(this));
  }
}

void Daemon::begin_graceful_stop() {
  const bool exits = next_action() == NextAction::exit;
  const char* why = "restart";
  if (is_removed_) {
    why = "removed from the cluster";
  } else if (exits) {
    why = "signal";
  }
  log_.info("stopping", {{"why", why}});
  systemd_.set_activity("stopping");
  if (exits) {
    systemd_.stopping();
  }
  if (!is_removed_) {
    points_at_stop_ = backup_points();
  }
  graceful_stop_.emplace(loop_, *node_, frontends_, systemd_).begin();
}

Result<bool> Daemon::finish(std::unique_ptr<Daemon> daemon) {
  const NextAction next_action = daemon->next_action();
  if (next_action == NextAction::wait_until_added) {
    const ServerOptions& options = daemon->options_;
    const NodeId member = daemon->identity_.self;
    EventLog& log = daemon->log_;
    service::StoredUrls known = daemon->node_->member_sync().members().stored_urls();
    daemon->systemd_.set_activity("removed from the cluster; waiting to be added again");
    daemon.reset();
    QUORATE_TRY(wait_until_added_again(options, member, std::move(known), log));
  }
  return next_action != NextAction::exit;
}

}  // namespace quorate::server
