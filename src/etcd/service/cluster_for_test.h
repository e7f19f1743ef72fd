#pragma once
// For the tests of this folder: key-value services over real stores, on a scripted cluster.

#include <memory>
#include <utility>
#include <vector>

#include <gtest/gtest.h>

#include "env/memory/record_store.h"
#include "etcd/service/kv_service.h"
#include "etcd/service/watch_interface.h"
#include "etcd/store/state_machine/store_impl.h"
#include "etcd/wire/request.h"
#include "simulator/fakes/scripted_cluster_for_test.h"

namespace quorate::etcd::test {

using consensus::Dropped;

class Cluster;

class Node final : public fakes::ScriptedReplica<Cluster> {
 public:
  Node(Cluster& cluster, NodeId id, KvConfig config);

  /// Restarts the service as a new incarnation; the store keeps its state.
  void restart();
  /// Like restart(), but with a new store that has only the engine's records.
  void reopen();
  void give_to_engine();

  group::GroupEvents& events() override { return service->events(); }
  group::WorkStatus apply(const EntryId& entry_id, const Buffer& command, Callback<> ready) override {
    group::Work work{step_work};
    return store->apply(entry_id, command, work, ready);
  }
  [[nodiscard]] Version cluster_version() const override { return known_cluster_version; }
  void set_cluster_version(Version version) override { known_cluster_version = std::max(version, kOldestVersion); }

  const KvConfig config;
  std::uint64_t step_work = UINT64_MAX;  ///< the limit of one loop iteration
  Version known_cluster_version = kOldestVersion;
  std::unique_ptr<env::MemoryRecordStore> records;
  std::unique_ptr<KvService> service;
  std::unique_ptr<store::Store> store;

 private:
  struct Relay;
  std::unique_ptr<Relay> relay_;
};

/// The store's observer: passes events to the current incarnation of the service.
struct Node::Relay final : store::StoreObserver {
  explicit Relay(Node& the_node) : node(the_node) {}
  bool wants_reply(const store::RequestOrigin& request) const override { return node.service->wants_reply(request); }
  void on_reply(const store::RequestOrigin& request, store::Reply reply) override {
    node.service->on_reply(request, std::move(reply));
  }
  void on_events(std::int64_t revision, std::span<const store::Event> events) override {
    node.service->on_events(revision, events);
  }
  void on_first_events(std::int64_t revision, std::span<const store::Event> events) override {
    node.service->on_first_events(revision, events);
  }
  void on_lease_granted(const store::LeaseInfo& lease) override { node.service->on_lease_granted(lease); }
  void on_lease_revoked(std::int64_t lease) override { node.service->on_lease_revoked(lease); }
  void on_compacted(std::int64_t revision) override { node.service->on_compacted(revision); }
  void on_versions_changed() override { node.service->on_versions_changed(); }
  void on_auth_changed(ByteView logged_out) override { node.service->on_auth_changed(logged_out); }
  void on_token(ByteView user, ByteView token, WallTime since) override { node.service->on_token(user, token, since); }
  void on_replaced(std::int64_t revision) override { node.service->on_replaced(revision); }
  Node& node;
};

/// The result of one request.
struct Submitted {
  int responses = 0;
  service::Response response;
  Ticket ticket = 0;
  [[nodiscard]] bool ok() const { return responses == 1 && response.outcome == service::Outcome::ok; }
};

class Cluster : public fakes::ScriptedCluster<Node> {
 public:
  explicit Cluster(int count = 3, KvConfig config = {}) {
    term = Term(1);
    for (int i = 1; i <= count; ++i) {
      nodes.push_back(std::make_unique<Node>(*this, NodeId(static_cast<std::uint64_t>(i)), config));
    }
    for (auto& node : nodes) {
      announce(*node, NodeId());
    }
  }
  ~Cluster() { destroy_nodes(); }

  /// Runs until the node may serve its local state. Needs a leader.
  void wait_for_catch_up(int number) {
    for (int i = 0; i < 1000 && (*this)[number].service->catch_up_state() != service::Outcome::ok; ++i) {
      pass(std::chrono::milliseconds(1));
    }
    EXPECT_EQ((*this)[number].service->catch_up_state(), service::Outcome::ok);
  }

  // ---- requests; the returned reference stays valid
  template <class Call>
  Submitted& submit(Call call) {
    submitted.push_back(std::make_unique<Submitted>());
    Submitted& one = *submitted.back();
    one.ticket = call(service::ResponseCallback::to<&Cluster::on_response>(this, submitted.size() - 1));
    EXPECT_EQ(one.responses, 0) << "never inside the call";
    loop.end_iteration();
    return one;
  }
  Submitted& put(int node, ByteView key, ByteView value, std::int64_t lease = 0, Instant deadline = Instant::max()) {
    const wire::PutRequest request{.key = key, .value = value, .lease = lease};
    return submit([&](service::ResponseCallback to) {
      return (*this)[node].service->put(wire::encode_request(request), deadline, to);
    });
  }
  Submitted& range(int node, ByteView key, bool serializable = false) {
    const wire::RangeRequest request{.key = key, .serializable = serializable};
    return submit([&](service::ResponseCallback to) {
      return (*this)[node].service->range(wire::encode_request(request), Instant::max(), to);
    });
  }
  Submitted& grant(int node, std::int64_t ttl, std::int64_t id = 0) {
    const wire::LeaseGrantRequest request{.ttl = ttl, .id = id};
    return submit([&](service::ResponseCallback to) {
      return (*this)[node].service->lease_grant(wire::encode_request(request), Instant::max(), to);
    });
  }
  Submitted& keep_alive(int node, std::int64_t id) {
    const Buffer request = wire::encode_request(wire::LeaseRevokeRequest{.id = id});  // has the same fields
    return submit([&](service::ResponseCallback to) {
      return (*this)[node].service->lease_keep_alive(request, Instant::max(), to);
    });
  }
  Submitted& time_to_live(int node, std::int64_t id) {
    const Buffer request = wire::encode_request(wire::LeaseRevokeRequest{.id = id});
    return submit([&](service::ResponseCallback to) {
      return (*this)[node].service->lease_time_to_live(request, Instant::max(), to);
    });
  }

  void on_response(std::uint64_t number, const service::Response& response) {
    ++submitted[number]->responses;
    submitted[number]->response = response;
  }

  std::vector<std::unique_ptr<Submitted>> submitted;
};

inline Node::Node(Cluster& the_cluster, NodeId the_id, KvConfig the_config)
    : ScriptedReplica(the_cluster, the_id), config(the_config) {
  all_linked_since = Instant() - std::chrono::hours(1);
  records = std::make_unique<env::MemoryRecordStore>(memory, cluster.loop, cluster.loop, entropy);
  relay_ = std::make_unique<Relay>(*this);
  // A test may set `runs_as` to the next version, and keep the store.
  store = store::make_store(GroupId(1), *records, {.version = kNewestVersion + 1}, *relay_);
  EXPECT_TRUE(store->recover(group::kFirstGeneration).has_value());
  incarnation = 0;
  restart();
}

inline void Node::restart() {
  ++incarnation;
  service =
      KvService::make(config, GroupId(1), id, Incarnation(incarnation), cluster.loop, cluster.loop, cluster.traces);
  service->attach(*this, *store);
}

inline void Node::reopen() {
  give_to_engine();
  service->shut_down();
  cluster.loop.end_iteration();  // the shutdown defers work, which must not outlive the service
  store.reset();
  const env::MemoryStoreBehaviour behaviour = records->behaviour;
  records = std::make_unique<env::MemoryRecordStore>(memory, cluster.loop, cluster.loop, entropy);
  records->behaviour = behaviour;
  store = store::make_store(GroupId(1), *records, {}, *relay_);
  EXPECT_TRUE(store->recover(group::kFirstGeneration).has_value());
  restart();
}

inline void Node::give_to_engine() {
  env::RecordBatch batch;
  while (store->collect(store->applied(), batch) < store->applied()) {
  }
  EXPECT_TRUE(records->write(std::move(batch)).has_value());
}

}  // namespace quorate::etcd::test
