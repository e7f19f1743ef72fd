#include "testing/sim/node.h"

#include <optional>

#include "base/assert.h"
#include "testing/sim/publisher.h"
#include "testing/sim/restored_node.h"
#include "testing/sim/saved_index.h"

namespace quorate::sim {
namespace {

/// Passes events of the store to the observer of the run, then to the service.
class ObservedStore : public etcd::store::StoreObserver {
 public:
  ObservedStore(std::uint32_t node, GroupId group, ReplicaObserver& run, etcd::store::StoreObserver& service)
      : node_(node), group_(group), run_(run), service_(service) {}

  bool wants_reply(const etcd::store::RequestOrigin& request) const override { return service_.wants_reply(request); }
  void on_reply(const etcd::store::RequestOrigin& request, etcd::store::Reply reply) override {
    service_.on_reply(request, std::move(reply));
  }
  void on_events(std::int64_t revision, std::span<const etcd::store::Event> events) override {
    run_.on_events(node_, group_, revision, events);
    service_.on_events(revision, events);
  }
  void on_first_events(std::int64_t revision, std::span<const etcd::store::Event> events) override {
    service_.on_first_events(revision, events);
  }
  void on_lease_granted(const etcd::store::LeaseInfo& lease) override { service_.on_lease_granted(lease); }
  void on_lease_revoked(std::int64_t lease) override { service_.on_lease_revoked(lease); }
  void on_compacted(std::int64_t revision) override { service_.on_compacted(revision); }
  void on_versions_changed() override { service_.on_versions_changed(); }
  void on_auth_changed(ByteView logged_out) override { service_.on_auth_changed(logged_out); }
  void on_token(ByteView user, ByteView token, WallTime since) override { service_.on_token(user, token, since); }
  void on_replaced(std::int64_t revision) override {
    run_.on_replaced(node_, group_, revision);
    service_.on_replaced(revision);
  }

 private:
  std::uint32_t node_;
  GroupId group_;
  ReplicaObserver& run_;
  etcd::store::StoreObserver& service_;
};

/// Passes events of the group to the observer of the run, then to the service.
class ObservedGroup : public group::GroupEvents {
 public:
  ObservedGroup(std::uint32_t node, GroupId group, ReplicaObserver& run, group::GroupEvents& service)
      : node_(node), group_(group), run_(run), service_(service) {}

  void on_role_changed(const consensus::RoleChanged& change) override {
    run_.on_role(node_, group_, change);
    service_.on_role_changed(change);
  }
  void on_dropped(RequestId request_id, consensus::Dropped::Outcome outcome) override {
    service_.on_dropped(request_id, outcome);
  }
  void on_term_applied(Term term) override { service_.on_term_applied(term); }
  void on_read_ready(RequestId request_id) override { service_.on_read_ready(request_id); }
  void on_service_message(NodeId from, Buffer message) override {
    service_.on_service_message(from, std::move(message));
  }
  void on_peer_down(NodeId node) override { service_.on_peer_down(node); }
  void on_configuration_changed(const consensus::ConfigurationChanged& change) override {
    service_.on_configuration_changed(change);
  }
  [[nodiscard]] bool has_local_readers() const override { return service_.has_local_readers(); }
  void on_reconfiguration_refused(RequestId request_id, consensus::ReconfigureRefusal reason) override {
    service_.on_reconfiguration_refused(request_id, reason);
  }

 private:
  std::uint32_t node_;
  GroupId group_;
  ReplicaObserver& run_;
  group::GroupEvents& service_;
};

/// A no-op observer, for impostors.
class NullObserver : public ReplicaObserver {
 public:
  void on_core_start(const ReplicaId&, const consensus::PersistedState&) override {}
  void on_core_effect(const ReplicaId&, const consensus::Effect&, const consensus::Core&) override {}
  void on_core_durable(const ReplicaId&, WriteSeq) override {}
  void on_events(std::uint32_t, GroupId, std::int64_t, std::span<const etcd::store::Event>) override {}
  void on_replaced(std::uint32_t, GroupId, std::int64_t) override {}
  void on_role(std::uint32_t, GroupId, const consensus::RoleChanged&) override {}
  void on_node_stopped(std::uint32_t, const Error&) override {}
} null_observer;

}  // namespace

consensus::Membership all_voters(const NodeSettings& settings) {
  consensus::Membership membership;
  membership.weights = settings.weights;
  for (std::uint32_t i = 1; i <= settings.node_count; ++i) {
    membership.voters.emplace_back(i);
  }
  return membership;
}

/// One incarnation: everything that is destroyed with the process. The order of the members matters for destruction.
struct Node::Process : group::HostEvents {
  struct Group {
    std::unique_ptr<etcd::KvService> service;
    std::unique_ptr<ObservedStore> observed_store;
    std::unique_ptr<etcd::store::Store> store;
    std::unique_ptr<ObservedGroup> observed_group;
    std::unique_ptr<service::ReplicatedService> replicated_service;
    std::unique_ptr<write_once::RegisterService> register_service;
    std::unique_ptr<write_once::Register> keys;
  };

  Process(Node& whose, Owner owner, NodeDirectory& directory, ReplicaObserver& observed_by)
      : node(whose),
        observer(observed_by),
        incarnation(directory.incarnation),
        env(whose.queue_, owner, whose.random_.split("life"), whose.clock),
        transport(whose.network_.transport(owner)),
        records(*directory.records, env, env, env) {
    records.behaviour = whose.engine;
  }

  void on_stopped(const Error& reason) override { observer.on_node_stopped(node.index_, reason); }
  void on_peer_rejected(NodeId /*node*/, std::string_view /*reason*/) override {}
  void on_removed(std::string_view /*reason*/) override {}

  Node& node;
  ReplicaObserver& observer;
  const Incarnation incarnation;
  NodeEnv env;
  std::unique_ptr<env::Transport> transport;
  env::MemoryRecordStore records;
  std::vector<Group> groups;
  std::unique_ptr<group::Host> host;
  std::optional<Publisher> publisher;
  std::vector<std::unique_ptr<BackupReader>> backups;
};

Node::Node(std::uint32_t index, const NodeSettings& settings, NodeMix& mix, EventQueue& queue, Network& network,
           Random random, TraceSink& traces, ReplicaObserver& observer)
    : index_(index),
      settings_(settings),
      mix_(mix),
      queue_(queue),
      network_(network),
      random_(random.split("node")),
      traces_(traces),
      observer_(observer),
      directory_(queue, random),
      index_disk_(queue, random.split("index disk")) {}

Node::~Node() { end_process(); }

Status Node::start() { return begin_process(directory_, observer_); }

Status Node::begin_process(NodeDirectory& directory, ReplicaObserver& observer) {
  QUORATE_ASSERT(process_ == nullptr, "a node has one incarnation at a time", index_);
  ++incarnations_;
  own_settings_ = mix_.begin(index_);
  directory.incarnation = directory.incarnation.next();
  directory.disk->set_owner(owner());
  index_disk_.set_owner(owner());
  process_ = std::make_unique<Process>(*this, owner(), directory, observer);
  if (std::optional<Random> random = random_of_option(settings_, "saved index", incarnations_ << 4 | index_);
      random && has_stores()) {
    own_settings_.store.saved_index = draw_saved_index_options(index_disk_, *random);
    if (random->chance(1, 3)) {
      damage_saved_index(index_disk_, *random, traces_);
    }
  }
  group::HostConfig config = host_config_of(settings_, index_);
  config.mesh.cluster = ClusterId(1);
  config.mesh.self = id();
  last_instance_ = {directory.incarnation, directory.data_dir_id, process_->env.next()};
  config.mesh.instance = last_instance_;
  config.mesh.listen_addresses = {Network::address_of(index_)};
  for (std::uint32_t peer = 1; peer <= settings_.node_count; ++peer) {
    if (peer != index_) {
      config.mesh.peers.push_back({NodeId(peer), Network::address_of(peer)});
    }
  }
  config.mesh.version = own_settings_.version;
  config.apply_slice_work *= index_;  // so that each node applies commands in slices of a different size
  config.records_quarantined = directory.records_quarantined;
  const group::Environment environment{process_->env,        process_->env,     process_->env, *directory.disk,
                                       *process_->transport, process_->records, traces_};
  Result<std::unique_ptr<group::Host>> host = group::Host::open(std::move(config), environment, *process_);
  if (!host) {
    end_process();
    return std::unexpected(host.error());
  }
  process_->host = std::move(*host);
  process_->groups.resize(settings_.group_count);
  for (std::uint32_t i = 0; i < settings_.group_count; ++i) {
    const GroupId group(i + 1);
    if (Status added = has_stores() ? add_group(group) : has_log() ? add_service(group) : add_register(group); !added) {
      end_process();
      return added;
    }
  }
  if (settings_.mix.versions && has_stores()) {
    process_->publisher.emplace(*process_->groups.front().service, process_->env, process_->env);
    process_->publisher->publish();
  }
  return process_->host->start();
}

group::GroupConfig Node::group_config(GroupId group) {
  group::GroupConfig config{group, with_observer(settings_.factory, {index_, group}, process_->observer),
                            core_config_of(own_settings_, index_)};
  config.core.self = id();
  config.core.initial_membership = all_voters(settings_);
  return config;
}

Status Node::add_group(GroupId group) {
  Process::Group& parts = process_->groups[group.value() - 1];
  parts.service = etcd::KvService::make(own_settings_.service, group, id(), process_->incarnation, process_->env,
                                        process_->env, traces_);
  parts.observed_store = std::make_unique<ObservedStore>(index_, group, process_->observer, *parts.service);
  check_saved_index(process_->records, index_disk_, group, *parts.observed_store, traces_);
  parts.store = etcd::store::Store::make(group, process_->records, own_settings_.store, *parts.observed_store);
  parts.observed_group = std::make_unique<ObservedGroup>(index_, group, process_->observer, parts.service->events());
  QUORATE_TRY(process_->host->add_group(group_config(group), *parts.store, *parts.observed_group));
  parts.service->attach(process_->host->replica(group), *parts.store);
  return {};
}

Status Node::add_service(GroupId group) {
  Process::Group& parts = process_->groups[group.value() - 1];
  parts.replicated_service = settings_.make_service({.config = own_settings_.service,
                                                     .group = group,
                                                     .self = id(),
                                                     .incarnation = process_->incarnation,
                                                     .clock = process_->env,
                                                     .loop = process_->env,
                                                     .records = process_->records,
                                                     .traces = traces_});
  parts.observed_group =
      std::make_unique<ObservedGroup>(index_, group, process_->observer, parts.replicated_service->events());
  QUORATE_TRY(
      process_->host->add_group(group_config(group), parts.replicated_service->state_machine(), *parts.observed_group));
  parts.replicated_service->attach(process_->host->replica(group));
  return {};
}

Status Node::add_register(GroupId group) {
  Process::Group& parts = process_->groups[group.value() - 1];
  parts.register_service =
      std::make_unique<write_once::RegisterService>(write_once::RegisterConfig{}, process_->env, process_->env);
  parts.keys = std::make_unique<write_once::Register>(*parts.register_service);
  QUORATE_TRY(process_->host->add_cells(group_config(group), *parts.keys, *parts.register_service));
  parts.register_service->attach(process_->host->cells(group), *parts.keys);
  return {};
}

void Node::end_process() {
  if (process_ == nullptr) {
    return;
  }
  ++incarnations_;  // completions of the ended incarnation are skipped from now on
  std::unique_ptr<Process> ended = std::move(process_);
  ended->backups.clear();
  ended->host.reset();
  ended->groups.clear();
  index_disk_.on_process_crash();
}

void Node::crash() {
  end_process();
  directory_.disk->on_process_crash();
  network_.on_process_crash(index_);
  directory_.records->crash(random_.between(0, directory_.records->unflushed()));
}

void Node::lose_power() {
  end_process();
  directory_.disk->on_power_loss();
  index_disk_.on_power_loss();
  network_.on_power_loss(index_);
  directory_.records->crash(random_.between(0, directory_.records->unflushed()));
}

void Node::begin_impostor(NodeDirectory directory) {
  QUORATE_ASSERT(process_ == nullptr, "an impostor comes while the node is down", index_);
  impostor_ = std::make_unique<NodeDirectory>(std::move(directory));
  if (!begin_process(*impostor_, null_observer)) {
    impostor_.reset();
  }
}

void Node::end_impostor() {
  if (impostor_ != nullptr) {
    end_process();
    network_.on_process_crash(index_);
    impostor_.reset();
  }
}

Result<etcd::backup::ImportStats> Node::restore(std::string_view file) {
  QUORATE_ASSERT(incarnations_ == 0, "a node is restored before its first incarnation", index_);
  ++incarnations_;
  directory_.disk->set_owner(owner());
  Result<etcd::backup::ImportStats> stats =
      restore_node(file, settings_.factory, all_voters(settings_),
                   {queue_, owner(), random_.split("restore"), settings_.log, *directory_.disk, *directory_.records});
  ++incarnations_;
  directory_.disk->on_process_crash();
  return stats;
}

void Node::take_backup(GroupId group, BackupReader::Done done) {
  QUORATE_ASSERT(is_alive(), "only a live node is asked for a backup", index_);
  process_->backups.push_back(
      std::make_unique<BackupReader>(index_, group, host().replica(group), store(group), std::move(done)));
}

void Node::quarantine_records() {
  QUORATE_ASSERT(!is_alive(), "a damaged record store is found at start", index_);
  directory_.records = std::make_unique<env::MemoryRecords>();
  directory_.records_quarantined = true;
}

etcd::KvService& Node::service(GroupId group) {
  QUORATE_ASSERT(is_alive(), "only a live node serves", index_);
  return *process_->groups[group.value() - 1].service;
}

etcd::store::Store& Node::store(GroupId group) {
  QUORATE_ASSERT(is_alive(), "only a live node has a store in memory", index_);
  return *process_->groups[group.value() - 1].store;
}

service::ReplicatedService& Node::replicated_service(GroupId group) {
  QUORATE_ASSERT(is_alive(), "only a live node serves", index_);
  return *process_->groups[group.value() - 1].replicated_service;
}

write_once::RegisterService& Node::register_service(GroupId group) {
  QUORATE_ASSERT(is_alive(), "only a live node serves", index_);
  return *process_->groups[group.value() - 1].register_service;
}

const write_once::Register& Node::keys(GroupId group) {
  QUORATE_ASSERT(is_alive(), "only a live node has a register in memory", index_);
  return *process_->groups[group.value() - 1].keys;
}

group::Host& Node::host() {
  QUORATE_ASSERT(is_alive(), "only a live node has a host", index_);
  return *process_->host;
}

env::Loop& Node::loop() { return process_->env; }
Instant Node::now() const { return process_->env.now(); }

}  // namespace quorate::sim
