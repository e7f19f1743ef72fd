#include "etcd/sim/store_service.h"

#include <utility>

#include "etcd/sim/saved_index.h"
#include "etcd/store/state_machine/store_impl.h"

namespace quorate::sim {

/// One store. It passes the store's events to the run, and then to the service.
struct StoreService::Group final : etcd::store::StoreObserver {
  Group(StoreService& whose, GroupId group) : owner(whose), id(group) {}

  bool wants_reply(const etcd::store::RequestOrigin& request) const override { return service->wants_reply(request); }
  void on_reply(const etcd::store::RequestOrigin& request, etcd::store::Reply reply) override {
    service->on_reply(request, std::move(reply));
  }
  void on_events(std::int64_t revision, std::span<const etcd::store::Event> events) override {
    revision_events.insert(revision_events.end(), events.begin(), events.end());
    if (owner.options_.events != nullptr) {
      owner.options_.events->on_events(owner.server_, id, revision, revision_events);
    }
    revision_events.clear();
    service->on_events(revision, events);
  }
  void on_first_events(std::int64_t revision, std::span<const etcd::store::Event> events) override {
    revision_events.insert(revision_events.end(), events.begin(), events.end());
    service->on_first_events(revision, events);
  }
  void on_lease_granted(const etcd::store::LeaseInfo& lease) override { service->on_lease_granted(lease); }
  void on_lease_revoked(std::int64_t lease) override { service->on_lease_revoked(lease); }
  void on_compacted(std::int64_t revision) override { service->on_compacted(revision); }
  void on_versions_changed() override { service->on_versions_changed(); }
  void on_auth_changed(ByteView logged_out) override { service->on_auth_changed(logged_out); }
  void on_token(ByteView user, ByteView token, WallTime since) override { service->on_token(user, token, since); }
  void on_standby_ended() override { service->on_standby_ended(); }
  void on_replaced(std::int64_t revision) override {
    revision_events.clear();
    if (owner.options_.events != nullptr) {
      owner.options_.events->on_replaced(owner.server_, id, revision);
    }
    service->on_replaced(revision);
  }

  void on_auto_compaction(std::uint64_t, const etcd::AutoCompaction::Report& report) {
    owner.options_.events->on_auto_compaction(owner.server_, id, report.revision);
  }

  StoreService& owner;
  const GroupId id;
  std::unique_ptr<etcd::KvService> service;
  std::unique_ptr<etcd::store::Store> store;
  std::vector<etcd::store::Event> revision_events;  ///< collects the parts of a large revision
  std::optional<etcd::AutoCompaction> auto_compaction;
};

StoreService::StoreService(Server& server, node::Node& node, Options options)
    : server_(server), node_(node), options_(std::move(options)) {
  static_cast<service::ServiceConfig&>(options_.service) = node.options().service;
  options_.store.version = node.options().core.version;
  options_.store.min_lease_ttl = options_.service.min_lease_ttl;
}

StoreService::~StoreService() = default;

Status StoreService::open() {
  const group::Environment& env = node_.environment();
  while (groups_.size() < options_.groups) {
    Group& group = *groups_.emplace_back(std::make_unique<Group>(*this, GroupId(groups_.size() + 1)));
    group.service = etcd::KvService::make(options_.service, group.id, node_.identity().self, node_.incarnation(),
                                          env.clock, env.loop, env.traces);
    if (options_.index_disk != nullptr) {
      check_saved_index(env.records, *options_.index_disk, group.id, group, env.traces);
    }
    group.store = etcd::store::make_store(group.id, env.records, options_.store, group);
    node::GroupSpec spec{.id = group.id, .has_weights = true};
    if (group.id == node::kFirstGroup) {
      spec.members = &members_.emplace(*group.service, *group.store);
      options_.service.node_groups = nullptr;  // the further stores do not depend on the membership
    }
    QUORATE_TRY(node_.start_group(*this, spec, *group.store, group.service->events()));
    group.service->attach(node_.host().replica(group.id), *group.store);
    if (options_.auto_compaction.is_on()) {
      group.auto_compaction.emplace(
          options_.auto_compaction, *group.service, env.loop, env.clock,
          Callback<const etcd::AutoCompaction::Report&>::to<&Group::on_auto_compaction>(&group));
    }
  }
  return {};
}

void StoreService::close() {
  greedy_.reset();
  backups_.clear();
  for (const auto& group : groups_) {
    group->auto_compaction.reset();
  }
}

void StoreService::start(const std::function<void()>& ready) {
  if (options_.on_unfair) {
    greedy_.emplace(service(node::kFirstGroup), node_.environment(), options_.on_unfair);
  }
  ready();
}

void StoreService::shut_down() {
  for (const auto& group : groups_) {
    group->service->shut_down();
  }
}

etcd::KvService& StoreService::service(GroupId group) const { return *groups_[group.value() - 1]->service; }

void StoreService::take_backup(GroupId group, BackupReader::Done done) {
  backups_.push_back(std::make_unique<BackupReader>(server_.number(), group, node_.host().replica(group),
                                                    service(group).store(), std::move(done)));
}

}  // namespace quorate::sim
