#include "testing/runs/listed_daemon.h"

#include <utility>
#include <vector>

#include "base/assert.h"
#include "testing/sim/cluster.h"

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
  return file_.own_entry_is_wildcard ? "http://0.0.0.0:1" : peer_url_of(number());
}

cluster::ServerList ListedDaemon::read_list() const {
  if (file_.is_authoritative) {
    return cluster_.now() < is_stale_until_ ? stale_list_ : file_.servers;
  }
  cluster::ServerList servers = file_.servers;
  std::erase_if(servers, [this](const cluster::ListedServer& server) { return server.name == listed_name_; });
  servers.push_back({listed_name_, own_urls()});
  return servers;
}

// ---- the process ----------------------------------------------------------------------------------------

/// If the server was removed, or has no identity or log on its disk, it first asks the others for its identity.
Status ListedDaemon::open() {
  const Start reason = std::exchange(next_start_, Start::by_operator);
  removed_ = reason == Start::to_ask_again ? removed_ : NodeId();
  const auto knows_identity = [&] {
    return removed_.is_none() && identity_ && (directory_->has_rejoined || has_written_log());
  };
  if (reason == Start::to_open_node || knows_identity()) {
    return start_node(false);
  }
  query_others();
  return {};
}

void ListedDaemon::close() {
  Daemon::close();
  bootstrap_.reset();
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
  restart_after(cluster_.election_timeout() / 20, file_.is_authoritative ? Start::as_new_member : Start::to_ask_again);
}

bool ListedDaemon::has_written_log() {
  wal::Recovery recovery;
  const bool is_readable =
      wal::Log::open(disk(), *env_, *env_, *env_, "log", cluster_.settings().log, recovery).has_value();
  renew_process();
  return !is_readable || !recovery.groups.empty();
}

void ListedDaemon::query_others() {
  const cluster::ServerList servers = file_.is_authoritative ? cluster::ServerList{list_entry()} : read_list();
  bootstrap_ =
      std::make_unique<cluster::Bootstrap>(node::NodeContext{removed_, cluster_.election_timeout(), *env_, *env_,
                                                             [this](const node::Notice& notice) { on_notice(notice); }},
                                           listed_name_, servers, known_members_, *transport_,
                                           [this](const cluster::BootstrapResult& result) { on_bootstrapped(result); });
  if (file_.is_authoritative) {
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
  identity_ = identity_after(result);
  cluster_.log_event(name() + (result.reported ? " joins as " : " founds a cluster as ") + short_name_of(id()));
  restart_after(Duration(), Start::to_open_node);
}

cluster::ClusterIdentity ListedDaemon::identity_after(const cluster::BootstrapResult& result) const {
  std::vector<cluster::BootstrapMember> initial_members;
  for (const cluster::ListedServer& server : file_.is_authoritative ? result.servers : read_list()) {
    initial_members.push_back({server.name, {server.name == listed_name_ ? result.own_urls : server.urls}});
  }
  const auto name_at = [&](const std::vector<std::string>& urls) {
    return cluster::has_common_url(urls.front(), result.own_urls) ? listed_name_ : "";
  };
  std::optional<cluster::ClusterIdentity> reported;
  if (result.reported) {
    reported = cluster::joined_identity(*group::decode_members_reply(result.reported->response->view()), listed_name_,
                                        name_at);
  }
  return cluster::choose_identity(cluster::bootstrapped_identity(initial_members, listed_name_, "", id_of), reported,
                                  identity_);
}

Status ListedDaemon::start_node(bool forces_new_cluster) {
  node::NodeOptions options = draw_node_options();
  // An empty server that reaches no server with data founds a second cluster, which lacks a majority
  // (cluster/discovery/bootstrap.h).
  file_.cluster = file_.cluster.is_none() ? identity_->cluster : file_.cluster;
  has_checked_cores = identity_->cluster == file_.cluster;
  if (!has_checked_cores) {
    options.cores = cluster_.settings().factory;
  }
  options.published = {listed_name_};
  options.host.force_new_cluster |= forces_new_cluster;
  options.auto_join = {.own_urls = own_urls(),
                       .read_list = [this] { return read_list(); },
                       .is_authoritative = file_.is_authoritative,
                       .restart_bootstrap = [this] { restart_after(Duration(), Start::to_ask_again); }};
  QUORATE_TRY(open_node(std::move(options)));
  if (forces_new_cluster || is_forced || !node().must_separate()) {
    return node().start();
  }
  renew_process();
  identity_->cluster = ClusterId(random_.next());
  cluster_.log_event(name() + " is alone in its list, and leaves the others");
  return start_node(true);
}

}  // namespace quorate::sim
