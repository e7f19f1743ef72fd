#include "simulator/runs/listed_daemon.h"

#include <algorithm>
#include <utility>
#include <vector>

#include "base/assert.h"
#include "simulator/sim/cluster.h"

namespace quorate::sim {
namespace {

std::uint64_t id_of(ByteView bytes) {
  Hasher hasher;
  hasher.add(bytes);
  return hasher.value();
}

}  // namespace

ListedDaemon::ListedDaemon(Cluster& cluster, Random random, ServerListFile& file)
    : Daemon(cluster, random, std::nullopt), file_(file) {
  is_gone = true;
}

void ListedDaemon::install(std::string listed_name) {
  QUORATE_ASSERT(!is_running(), "a disk is changed while the host is off", number());
  listed_name_ = std::move(listed_name);
  is_gone = listed_name_.empty();
  directory_ = std::make_unique<NodeDirectory>(new_directory());
  identity_.reset();
}

void ListedDaemon::copy_disk_of(Server& other) {
  install(static_cast<ListedDaemon&>(other).listed_name_);
  Daemon::copy_disk_of(other);
}

void ListedDaemon::keep_list_until(Instant time) {
  stale_list_ = read_list();
  is_stale_until_ = time;
}

group::JoinStatus ListedDaemon::respond_to_job(const std::string& question) {
  if (is_member()) {
    return node().on_join_request(question).join_status;
  }
  if (bootstrap_ != nullptr) {
    return bootstrap_->respond(question).join_status;
  }
  return group::JoinStatus::no_data;
}

std::string ListedDaemon::own_urls() const {
  if (wrong_list && wrong_list->empty()) {
    return "http://localhost:0";
  }
  return file_.own_entry_is_wildcard ? "http://0.0.0.0:1" : peer_url_of(number());
}

cluster::ServerList ListedDaemon::read_list() const {
  if (file_.is_authoritative()) {
    return cluster_.now() < is_stale_until_ ? stale_list_ : file_.servers;
  }
  cluster::ServerList servers = wrong_list.value_or(file_.servers);
  std::erase_if(servers, [this](const cluster::ListedServer& server) { return server.name == listed_name_; });
  servers.push_back({listed_name_, own_urls()});
  return servers;
}

// ---- the process ----------------------------------------------------------------------------------------

Status ListedDaemon::open() {
  const Start reason = std::exchange(next_start_, Start::by_operator);
  removed_ = reason == Start::to_ask_again ? removed_ : NodeId();
  if (!removed_.is_none()) {
    search_peers();
    return {};
  }
  if (reason != Start::to_continue) {
    gather_facts();
  }
  const Result<cluster::StartPlan> plan = follow_decision();
  if (plan && cluster::is_final(plan->step)) {
    return {};
  }
  const bool may_be_refused = wrong_list || is_copy;
  if (!plan && (plan.error().code != ErrorCode::foreign || !may_be_refused)) {
    return std::unexpected(plan.error());
  }
  if (is_member()) {
    renew_process();  // clients must not see a node that has not started
  }
  if (!plan) {
    last_error = plan.error().text;
    cluster_.log_event(name() + " refuses to start: " + last_error);
    cluster_.trace({"sim.start_refused"});
  } else if (plan->step == cluster::StartStep::search_peers) {
    search_peers();
  } else if (plan->step == cluster::StartStep::ask_peers) {
    ask_peers(*plan);
  } else {
    QUORATE_ASSERT(plan->step == cluster::StartStep::wait, "the other steps need a server's files", number());
    restart_after(cluster_.election_timeout() / 4, Start::by_operator);
  }
  return {};
}

void ListedDaemon::close() {
  Daemon::close();
  bootstrap_.reset();
  query_.reset();
}

/// A node is ready once its cluster has committed its start, so each cluster with a ready node acknowledges writes.
void ListedDaemon::on_ready() {
  const bool was_never_told = wrong_list && is_copy;
  if (was_never_told) {
    return;
  }
  file_.serving = file_.serving.is_none() ? identity_->cluster : file_.serving;
  if (identity_->cluster != file_.serving) {
    cluster_.fail_always("I-25: " + name() + " was told to be one cluster with the others, and serves another one");
  }
}

void ListedDaemon::restart_after(Duration delay, Start reason) {
  cluster_.queue().schedule(cluster_.now() + delay, process(),
                            Callback<>::to<&ListedDaemon::restart>(this, std::to_underlying(reason)));
}

void ListedDaemon::restart(std::uint64_t reason) {
  cluster_.end(*this, false);
  next_start_ = static_cast<Start>(reason);
  if (next_start_ == Start::as_new_member) {
    install(listed_name_);
  }
  cluster_.start(*this);
}

void ListedDaemon::on_removed(std::string_view reason) {
  removed_ = id();
  known_members_ = node().member_sync().members().stored_urls();
  cluster_.log_event(name() + " was removed: " + std::string(reason));
  // First it responds to its last requests.
  restart_after(cluster_.election_timeout() / 20,
                file_.is_authoritative() ? Start::as_new_member : Start::to_ask_again);
}

bool ListedDaemon::has_written_log() {
  wal::Recovery recovery;
  const bool is_readable =
      wal::Log::open(disk(), *env_, *env_, *env_, "log", cluster_.settings().log, recovery).has_value();
  renew_process();
  return !is_readable || !recovery.groups.empty();
}

// ---- the facts ------------------------------------------------------------------------------------------

cluster::StartSettings ListedDaemon::settings_with(cluster::ServerList servers) const {
  std::vector<cluster::BootstrapMember> founders;
  for (const cluster::ListedServer& server : servers) {
    founders.push_back({server.name, {server.urls}});
  }
  return {.source = file_.source,
          .name = listed_name_,
          .data_dir = name(),
          .own_urls = own_urls(),
          .listed = std::move(servers),
          .founder = cluster::bootstrapped_identity(founders, listed_name_, "", id_of),
          .forces_new_cluster = is_forced,
          .forces_peer_urls = forces_peer_urls};
}

void ListedDaemon::gather_facts() {
  facts_ = {.settings = settings_with(read_list())};
  if (!identity_) {
    return;
  }
  const bool is_used = directory_->has_rejoined || has_written_log();
  facts_.disk = {.state = is_used ? cluster::DiskState::used : cluster::DiskState::unused, .identity = *identity_};
  for (cluster::MemberIdentity& member : facts_.disk.identity.members) {
    const cluster::ListedServer* const line = cluster::find_by_url(facts_.settings.listed, member.peer_urls.front());
    member.name = line == nullptr ? "" : line->name;
  }
}

void ListedDaemon::take_reports(std::span<const peer::MembersQuery::Outcome> outcomes) {
  const std::string own = cluster::urls_of(facts_.settings.listed, listed_name_);
  facts_.peers = cluster::read_reports(outcomes, listed_name_, [&](const std::vector<std::string>& urls) {
    return cluster::has_common_url(urls.front(), own) ? listed_name_ : "";
  });
  restart_after(Duration(), Start::to_continue);
}

void ListedDaemon::ask_peers(const cluster::StartPlan& plan) {
  query_ =
      std::make_unique<peer::MembersQuery>(*env_, *env_, *transport_, [this] { take_reports(query_->outcomes()); });
  query_->join_as(plan.question);
  query_->send_query(plan.addresses, 2 * cluster_.election_timeout());
}

void ListedDaemon::search_peers() {
  const cluster::ServerList servers = file_.is_authoritative() ? cluster::ServerList{list_entry()} : read_list();
  bootstrap_ =
      std::make_unique<cluster::Bootstrap>(node::NodeContext{removed_, cluster_.election_timeout(), *env_, *env_,
                                                             [this](const node::Notice& notice) { on_notice(notice); }},
                                           listed_name_, servers, known_members_, *transport_,
                                           [this](const cluster::BootstrapResult& result) { on_bootstrapped(result); });
  if (file_.is_authoritative()) {
    bootstrap_->use_authoritative_list([this] { return read_list(); });
  }
  if (removed_.is_none()) {
    (void)transport_->listen(Network::address_of(number()), *bootstrap_);
  }
}

void ListedDaemon::on_bootstrapped(const cluster::BootstrapResult& result) {
  if (!removed_.is_none()) {
    restart_after(Duration(), Start::as_new_member);
    return;
  }
  cluster::ServerList servers = file_.is_authoritative() ? result.servers : read_list();
  std::ranges::find(servers, listed_name_, &cluster::ListedServer::name)->urls = result.own_urls;
  facts_.settings = settings_with(std::move(servers));
  cluster_.log_event(name() + (result.reported ? " joins a cluster" : " founds a cluster"));
  take_reports(result.reported ? std::span(&*result.reported, 1) : std::span<const peer::MembersQuery::Outcome>());
}

node::NodeOptions ListedDaemon::options_for(const cluster::Opening& opening) {
  // The checks of a rollback force a start too. They follow the survivor under its old cluster id.
  if (opening.forces_new_cluster && (is_copy || !is_forced)) {
    identity_->cluster = ClusterId(random_.next());
  }
  node::NodeOptions options = Daemon::options_for(opening);
  // An empty server that reaches no server with data founds a second cluster, which lacks a majority
  // (cluster/discovery/bootstrap.h).
  file_.cluster = file_.cluster.is_none() ? identity_->cluster : file_.cluster;
  has_checked_cores = identity_->cluster == file_.cluster;
  if (!has_checked_cores) {
    options.cores = cluster_.settings().factory;
  }
  options.published = {listed_name_};
  if (file_.source != cluster::MemberSource::flags) {
    options.auto_join = {.own_urls = own_urls(),
                         .read_list = [this] { return read_list(); },
                         .is_authoritative = file_.is_authoritative(),
                         .restart_bootstrap = [this] { restart_after(Duration(), Start::to_ask_again); }};
  }
  return options;
}

}  // namespace quorate::sim
