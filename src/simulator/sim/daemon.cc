#include "simulator/sim/daemon.h"

#include <algorithm>
#include <utility>

#include "group/quorum_recovery.h"
#include "simulator/sim/cluster.h"

namespace quorate::sim {

Status Daemon::open() {
  const Result<std::optional<group::QuorumRecovery>> recovery =
      group::read_quorum_recovery(*active_directory().disk, identity_->cluster);
  QUORATE_TRY(recovery);
  if (*recovery) {
    identity_->cluster = (*recovery)->cluster;
  }
  // The run has given this daemon its identity, so it has nothing to ask its peers.
  facts_ = {.settings = {.name = short_name_of(id()),
                         .own_urls = peer_url_of(id().value()),
                         .founder = *identity_,
                         .joins = !identity_->bootstrapped,
                         .has_fixed_members = !cluster_.settings().factory.keeps_log(),
                         .forces_new_cluster = is_forced},
            .disk = {.state = cluster::DiskState::used, .identity = *identity_},
            .peers = std::vector<cluster::PeerReport>()};
  for (const consensus::MemberUrls& member : identity_->member_urls()) {
    facts_.settings.listed.push_back({short_name_of(member.node), member.urls});
  }
  QUORATE_TRY(follow_decision());
  return {};
}

Result<cluster::StartPlan> Daemon::follow_decision() {
  facts_.log.reset();
  Result<cluster::StartPlan> plan = cluster::decide_start(facts_);
  if (!plan || plan->step != cluster::StartStep::read_log) {
    return plan;
  }
  identity_ = plan->opening.identity;
  cluster_.note_identity(*this);
  QUORATE_TRY(open_node(options_for(plan->opening)));
  facts_.log = node_->log_facts();
  for (cluster::CurrentMembers::Member& member : facts_.log->current.members) {
    const cluster::ListedServer* const line = cluster::find_by_url(facts_.settings.listed, member.urls);
    member.listed_name = line == nullptr ? "" : line->name;
  }
  plan = cluster::decide_start(facts_);
  if (plan && cluster::is_final(plan->step)) {
    QUORATE_TRY(node_->start());
  }
  return plan;
}

node::NodeOptions Daemon::options_for(const cluster::Opening& opening) {
  const NodeSettings settings = is_observed() ? cluster_.mix().begin(number()) : cluster_.settings();
  node::NodeOptions options{.identity = *identity_,
                            .published = {name()},
                            .cores = is_observed() ? cluster_.observed(settings.factory) : settings.factory,
                            .host = host_config_of(settings, number()),
                            .core = core_config_of(settings, number()),
                            .service = settings.service,
                            .start = facts_.settings,
                            .new_addresses = opening.new_addresses};
  options.host.mesh.instance = next_instance();
  options.host.mesh.version = settings.version;
  options.host.mesh.listen_addresses = {Network::address_of(number())};
  options.host.mesh.reconnect_max = cluster_.election_timeout();
  options.host.apply_slice_work *= number();  // so that each node applies commands in slices of a different size
  options.host.records_quarantined = active_directory().records_quarantined;
  options.host.force_new_cluster = opening.forces_new_cluster;
  options.host.commits_forced_change = opening.forces_new_cluster && !settings.factory.uses_members_before_commit;
  if (std::optional<Random> random = random_of_option(settings, "comparison", number())) {
    options.comparison = {.interval = cluster_.election_timeout() * static_cast<int>(random->between(1, 12)),
                          .pause = cluster_.election_timeout() / 20,
                          .slice_records = std::uint64_t{1} << random->between(3, 9)};
  }
  return options;
}

Status Daemon::open_node(node::NodeOptions options) {
  records_.emplace(*active_directory().records, *env_, *env_, *env_).behaviour = engine_;
  node_ = std::make_unique<node::Node>(std::move(options), environment(*records_), *this);
  std::vector<std::unique_ptr<node::Service>> services;
  for (const Cluster::ServiceMaker& make : cluster_.services) {
    std::unique_ptr<Service> service = make(*this, *node_);
    services_.push_back(service.get());
    services.push_back(std::move(service));
  }
  return node_->open(std::move(services));
}

void Daemon::close() {
  services_.clear();
  node_.reset();
  records_.reset();
  // A random prefix of the record store's unflushed batches survives. In the real storage engine, usually none do.
  env::MemoryRecords& stored = *active_directory().records;
  stored.crash(random_.chance(1, 3) ? 0 : random_.between(0, stored.unflushed()));
}

void Daemon::begin_graceful_stop() {
  node_->begin_graceful_stop();
  std::ranges::for_each(services_, &Service::begin_graceful_stop);
}

void Daemon::shut_down() { node_->shut_down(); }

void Daemon::set_engine(const env::MemoryStoreBehaviour& behaviour) {
  engine_ = behaviour;
  if (records_) {
    records_->behaviour = behaviour;
  }
}

/// Moves the unreadable records aside, as the real server does. The node is told so at every later start.
void Daemon::lose_records() {
  directory_->records = std::make_unique<env::MemoryRecords>();
  directory_->records_quarantined = true;
}

}  // namespace quorate::sim
