#pragma once
// For the tests of this folder: services of several nodes over real stores. Instead of consensus there is a log that
// the test controls: the leader, the committed entries and the links.
//
// Time passes only in pass(). A message between services takes kHop; a ReadIndex takes 2 x kHop.

#include <deque>
#include <map>
#include <memory>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include <gtest/gtest.h>

#include "env/memory/record_store.h"
#include "etcd/service/kv_service.h"
#include "etcd/service/watch_interface.h"
#include "etcd/store/store.h"
#include "etcd/wire/request.h"
#include "testing/fakes/loop.h"

namespace quorate::etcd::test {

using consensus::Dropped;
using consensus::Role;

class Traces final : public TraceSink {
 public:
  void trace(const TraceEvent& event) override { ++counts[std::string(event.name)]; }
  [[nodiscard]] int count(const std::string& name) const {
    const auto found = counts.find(name);
    return found == counts.end() ? 0 : found->second;
  }
  std::map<std::string, int> counts;
};

/// The loop and clock of a process that can be suspended. Its clock then continues, and its timers fire late.
class ProcessLoop final : public env::Loop, public env::Clock {
 public:
  env::TimerId arm(Instant deadline, Callback<> fired) override { return world_.arm(deadline - stood_still_, fired); }
  void cancel(env::TimerId timer) override { world_.cancel(timer); }
  void defer(Callback<> work) override { world_.defer(work); }
  [[nodiscard]] Instant now() const override { return world_.now() + stood_still_; }
  [[nodiscard]] WallTime wall() const override { return {}; }

  void end_iteration() { world_.end_iteration(); }
  void pass(Duration time) { world_.pass(time); }
  void crash() { world_.crash(); }
  void stand_still(Duration time) { stood_still_ += time; }

 private:
  fakes::TestLoop world_;
  Duration stood_still_{};
};

class Cluster;

class Node final : public group::Replica {
 public:
  Node(Cluster& cluster, NodeId id, KvConfig config);

  /// Restarts the service as a new incarnation; the store keeps its state.
  void restart();
  /// Like restart(), but with a new store that has only the engine's records.
  void reopen();

  // Replica
  [[nodiscard]] bool propose(RequestId request_id, Buffer command, NodeId origin) override;
  void read(RequestId request_id) override;
  void transfer_leadership(NodeId to) override { transfers.push_back(to); }
  void reconfigure(RequestId request_id, consensus::Membership target,
                   std::vector<consensus::MemberUrls> member_urls) override {
    changes.push_back({request_id, std::move(target), std::move(member_urls)});
  }
  [[nodiscard]] std::vector<consensus::MemberProgress> progress() const override { return known_progress; }
  [[nodiscard]] std::vector<consensus::MemberUrls> member_urls() const override { return known_member_urls; }
  [[nodiscard]] std::optional<Instant> linked_since(NodeId) const override { return all_linked_since; }
  [[nodiscard]] std::optional<Instant> receives_snapshot_since() const override { return snapshot_begun; }
  bool send_service_message(NodeId to, Buffer message) override;
  void pin_records(Callback<group::PinnedRecords> to) override { pins.push_back(to); }
  [[nodiscard]] consensus::CoreStatus status() const override;
  [[nodiscard]] Version version() const override { return runs_as; }
  [[nodiscard]] Version cluster_version() const override { return known_cluster_version; }
  void set_cluster_version(Version version) override { known_cluster_version = version; }
  [[nodiscard]] LogIndex committed() const override;
  [[nodiscard]] LogIndex applied() const override { return LogIndex(next_entry); }
  [[nodiscard]] NodeId self() const override { return id; }

  /// Applies the committed entries, as far as their records are in memory.
  void apply_committed(std::uint64_t = 0);
  void give_to_engine();

  Cluster& cluster;
  const NodeId id;
  const KvConfig config;
  std::uint64_t incarnation = 1;
  std::optional<Instant> snapshot_begun;  ///< when the snapshot that this node is receiving began
  Instant all_linked_since = Instant() - std::chrono::hours(1);
  bool is_cut_off = false;  ///< no messages to or from other nodes
  bool has_backpressure = false;
  bool applies = true;
  std::uint64_t step_work = UINT64_MAX;  ///< the limit of one loop iteration
  std::size_t next_entry = 0;
  std::vector<RequestId> held_reads;
  std::vector<Callback<group::PinnedRecords>> pins;
  std::vector<NodeId> transfers;                ///< requested leadership transfers
  std::vector<consensus::Reconfigure> changes;  ///< requested membership changes
  std::vector<consensus::MemberUrls> known_member_urls;
  std::vector<consensus::MemberProgress> known_progress;
  Version runs_as = kNewestVersion;
  Version known_cluster_version = 0;
  consensus::CoreStatus own;  ///< the status that this node reports

  fakes::TestEntropy entropy;
  env::MemoryRecords memory;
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

class Cluster {
 public:
  static constexpr Duration kHop = std::chrono::microseconds(100);
  struct Entry {
    Term term;
    Buffer command;
    NodeId proposer;
    RequestId request_id;
  };

  explicit Cluster(int count = 3, KvConfig config = {}) {
    for (int i = 1; i <= count; ++i) {
      nodes.push_back(std::make_unique<Node>(*this, NodeId(static_cast<std::uint64_t>(i)), config));
    }
    for (auto& node : nodes) {
      announce(*node, NodeId());
    }
  }
  ~Cluster() { loop.crash(); }

  Node& operator[](int number) { return *nodes[static_cast<std::size_t>(number - 1)]; }

  void announce(Node& node, NodeId leads) {
    const Role before = node.own.role;
    node.own.role = leads == node.id ? Role::leader : Role::follower;
    node.own.term = term;
    node.own.leader = leads;
    node.service->events().on_role_changed({before, node.own.role, term, leads, "the test said so"});
  }
  /// Makes node `number` the leader (0: no leader). Nodes that are cut off do not learn of it.
  void elect(int number) {
    term = term.next();
    leader = number == 0 ? NodeId() : (*this)[number].id;
    for (auto& node : nodes) {
      if (!node->is_cut_off) {
        announce(*node, leader);
      }
    }
    loop.end_iteration();
  }
  /// Commits all appended entries, and applies them on the nodes where applying is not stopped.
  void commit() {
    committed = log.size();
    for (auto& node : nodes) {
      node->apply_committed();
    }
  }
  /// Drops the entries that are not committed, as after an election that a node with another log won.
  void lose_uncommitted(Dropped::Outcome outcome) {
    while (log.size() > committed) {
      const Entry entry = log.back();
      log.pop_back();
      (*this)[static_cast<int>(entry.proposer.value())].service->events().on_dropped(entry.request_id, outcome);
    }
    loop.end_iteration();
  }
  void pass(Duration time) { loop.pass(time); }
  /// Runs until the node may serve its local state. Needs a leader.
  void wait_for_catch_up(int number) {
    for (int i = 0; i < 1000 && (*this)[number].service->catch_up_state() != service::Outcome::ok; ++i) {
      pass(std::chrono::milliseconds(1));
    }
    EXPECT_EQ((*this)[number].service->catch_up_state(), service::Outcome::ok);
  }
  void settle() { loop.pass(std::chrono::milliseconds(5)); }

  [[nodiscard]] bool is_linked(NodeId from, NodeId to) {
    return !(*this)[static_cast<int>(from.value())].is_cut_off && !(*this)[static_cast<int>(to.value())].is_cut_off &&
           !broken.contains({from, to});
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
  void deliver(std::uint64_t number) {
    Flight flight = flights[number];
    if (forgets_hello && flight.message.size() == kHelloBytes) {
      flight.message = flight.message.slice_of(flight.message.view().substr(0, kHelloBytes - kHelloItemBytes));
    }
    if (is_linked(flight.from, flight.to)) {
      (*this)[static_cast<int>(flight.to.value())].service->events().on_service_message(flight.from, flight.message);
    }
  }
  void respond_to_read(std::uint64_t number) {
    const auto [node, incarnation, request_id] = reads[number];
    Node& reader = (*this)[static_cast<int>(node.value())];
    if (reader.incarnation != incarnation) {
      return;
    }
    const bool confirmed = !reader.is_cut_off && has_quorum && !leader.is_none() && is_linked(node, leader) &&
                           reader.next_entry >= committed;
    if (confirmed) {
      reader.service->events().on_read_ready(request_id);
    } else if (drops_reads) {
      reader.service->events().on_dropped(request_id, Dropped::Outcome::never);
    }
  }

  struct Flight {
    NodeId from;
    NodeId to;
    Buffer message;
  };
  struct ReadInFlight {
    NodeId node;
    std::uint64_t incarnation = 0;
    RequestId request_id;
  };

  ProcessLoop loop;
  Traces traces;
  NodeId leader;
  Term term{1};
  bool has_quorum = true;
  bool drops_reads = true;
  bool commits = true;  ///< commit each entry as soon as it is appended
  int copies = 1;       ///< how often each message between services arrives
  /// Nodes send no `hello` item, like those of earlier versions.
  bool forgets_hello = false;
  static constexpr std::size_t kHelloItemBytes = 5;
  static constexpr std::size_t kHelloBytes = 25 + kHelloItemBytes;
  std::set<std::pair<NodeId, NodeId>> broken;
  std::vector<Flight> flights;
  std::vector<ReadInFlight> reads;
  std::vector<Entry> log;
  std::size_t committed = 0;
  std::vector<std::unique_ptr<Submitted>> submitted;
  std::vector<std::unique_ptr<Node>> nodes;
};

inline Node::Node(Cluster& the_cluster, NodeId the_id, KvConfig the_config)
    : cluster(the_cluster), id(the_id), config(the_config), entropy(the_id.value()) {
  records = std::make_unique<env::MemoryRecordStore>(memory, cluster.loop, cluster.loop, entropy);
  relay_ = std::make_unique<Relay>(*this);
  store = store::Store::make(GroupId(1), *records, {}, *relay_);
  EXPECT_TRUE(store->recover(group::kFirstGeneration).has_value());
  for (std::uint64_t voter = 1; voter <= 3; ++voter) {
    own.membership.voters.emplace_back(voter);
  }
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
  store.reset();
  const env::MemoryStoreBehaviour behaviour = records->behaviour;
  records = std::make_unique<env::MemoryRecordStore>(memory, cluster.loop, cluster.loop, entropy);
  records->behaviour = behaviour;
  store = store::Store::make(GroupId(1), *records, {}, *relay_);
  EXPECT_TRUE(store->recover(group::kFirstGeneration).has_value());
  restart();
}

inline bool Node::propose(RequestId request_id, Buffer command, NodeId /*origin*/) {
  if (has_backpressure) {
    return false;
  }
  if (own.role != Role::leader || cluster.leader != id) {
    service->events().on_dropped(request_id, Dropped::Outcome::never);
    return true;
  }
  cluster.log.push_back({cluster.term, std::move(command), id, request_id});
  if (cluster.commits) {
    cluster.committed = cluster.log.size();
    for (auto& node : cluster.nodes) {
      cluster.loop.arm(cluster.loop.now() + Cluster::kHop * 2, Callback<>::to<&Node::apply_committed>(node.get()));
    }
  }
  return true;
}

inline void Node::read(RequestId request_id) {
  cluster.reads.push_back({id, incarnation, request_id});
  cluster.loop.arm(cluster.loop.now() + Cluster::kHop * 2,
                   Callback<>::to<&Cluster::respond_to_read>(&cluster, cluster.reads.size() - 1));
}

inline bool Node::send_service_message(NodeId to, Buffer message) {
  if (!cluster.is_linked(id, to)) {
    return false;
  }
  cluster.flights.push_back({id, to, message});
  for (int i = 0; i < cluster.copies; ++i) {
    cluster.loop.arm(cluster.loop.now() + Cluster::kHop * (1 + 7 * i),
                     Callback<>::to<&Cluster::deliver>(&cluster, cluster.flights.size() - 1));
  }
  return true;
}

inline consensus::CoreStatus Node::status() const { return own; }

inline LogIndex Node::committed() const { return LogIndex(cluster.committed); }

inline void Node::apply_committed(std::uint64_t) {
  while (applies && !is_cut_off && next_entry < cluster.committed) {
    const Cluster::Entry& entry = cluster.log[next_entry];
    const EntryId entry_id{LogIndex(next_entry + 1), entry.term};
    group::Work work{step_work};
    const auto again = Callback<>::to<&Node::apply_committed>(this);
    const group::WorkStatus work_status = store->apply(entry_id, entry.command, work, again);
    if (work_status == group::WorkStatus::paused) {
      cluster.loop.arm(cluster.loop.now() + Cluster::kHop, again);
    }
    if (work_status != group::WorkStatus::done) {
      return;
    }
    ++next_entry;
  }
}

inline void Node::give_to_engine() {
  env::RecordBatch batch;
  while (store->collect(store->applied(), batch) < store->applied()) {
  }
  EXPECT_TRUE(records->write(std::move(batch)).has_value());
}

}  // namespace quorate::etcd::test
