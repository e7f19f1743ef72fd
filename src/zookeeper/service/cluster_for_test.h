#pragma once
// A test cluster of znode services. There is no consensus: the test controls the leader, the committed entries and the
// links.
//
// Time passes only in pass(). A message between services takes kHop; an entry is applied 2 x kHop after its proposal.

#include <deque>
#include <memory>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include <gtest/gtest.h>

#include "env/memory/record_store.h"
#include "group/state_machine/record_space.h"
#include "testing/fakes/loop.h"
#include "zookeeper/service/znode_service.h"
#include "zookeeper/tree/requests_for_test.h"

namespace quorate::zookeeper::test {

using consensus::Dropped;
using consensus::Role;

class NoTraces final : public TraceSink {
 public:
  void trace(const TraceEvent&) override {}
};

/// The loop's clock, plus a wall clock that advances with it.
class DayClock final : public env::Clock {
 public:
  explicit DayClock(const env::Clock& loop) : loop_(loop) {}
  [[nodiscard]] Instant now() const override { return loop_.now(); }
  [[nodiscard]] WallTime wall() const override { return {now().time_since_epoch() / std::chrono::milliseconds(1)}; }

 private:
  const env::Clock& loop_;
};

class Cluster;

class Node final : public group::Replica {
 public:
  Node(Cluster& cluster, NodeId id, const ZnodeConfig& config);

  // Replica
  [[nodiscard]] bool propose(RequestId request_id, Buffer command, NodeId origin) override;
  void read(RequestId request_id) override;
  void transfer_leadership(NodeId) override {}
  void reconfigure(RequestId, consensus::Membership, std::vector<consensus::MemberUrls>) override {}
  [[nodiscard]] std::vector<consensus::MemberProgress> progress() const override { return {}; }
  [[nodiscard]] std::vector<consensus::MemberUrls> member_urls() const override {
    return {{NodeId(1), "http://a:1"}, {NodeId(2), "http://b:1"}, {NodeId(3), "https://c:1,http://d:1"}};
  }
  [[nodiscard]] std::optional<Instant> linked_since(NodeId) const override { return Instant(); }
  [[nodiscard]] std::optional<Instant> receives_snapshot_since() const override { return std::nullopt; }
  bool send_service_message(NodeId to, Buffer message) override;
  void pin_records(Callback<group::PinnedRecords>) override {}
  [[nodiscard]] consensus::CoreStatus status() const override { return own; }
  [[nodiscard]] Version version() const override { return runs_as; }
  [[nodiscard]] Version cluster_version() const override;
  void set_cluster_version(Version) override {}
  [[nodiscard]] LogIndex committed() const override;
  [[nodiscard]] LogIndex applied() const override { return LogIndex(next_entry); }
  [[nodiscard]] NodeId self() const override { return id; }

  void apply_committed(std::uint64_t = 0);
  [[nodiscard]] ZnodeConfig with_entropy(ZnodeConfig config) {
    config.entropy = &entropy;
    return config;
  }

  Cluster& cluster;
  const NodeId id;
  const Version runs_as;
  bool is_cut_off = false;  ///< no messages to or from other nodes, and no new entries
  std::size_t next_entry = 0;
  consensus::CoreStatus own;
  fakes::TestEntropy entropy;
  env::MemoryRecords memory;
  env::MemoryRecordStore records;
  std::unique_ptr<ZnodeService> service;
};

class Cluster {
 public:
  static constexpr Duration kHop = std::chrono::microseconds(100);
  struct Entry {
    Term term;
    Buffer command;
  };

  explicit Cluster(const ZnodeConfig& config = {}) {
    for (std::uint64_t i = 1; i <= 3; ++i) {
      nodes.push_back(std::make_unique<Node>(*this, NodeId(i), config));
    }
    elect(1);
    pass(std::chrono::milliseconds(10));
  }
  ~Cluster() { loop.crash(); }

  Node& operator[](std::uint64_t number) { return *nodes[number - 1]; }

  /// Makes node `number` the leader. Nodes that are cut off do not learn of it.
  void elect(std::uint64_t number) {
    term = term.next();
    leader = NodeId(number);
    log.push_back({term, Buffer()});  // the empty entry of a new leader
    for (auto& node : nodes) {
      if (!node->is_cut_off) {
        const Role before = node->own.role;
        node->own.role = leader == node->id ? Role::leader : Role::follower;
        node->own.term = term;
        node->own.leader = leader;
        node->apply_committed();
        node->service->events().on_role_changed({before, node->own.role, term, leader, "the test said so"});
      }
    }
    loop.end_iteration();
  }
  /// No node knows a leader any more.
  void lose_leader() {
    leader = NodeId();
    for (auto& node : nodes) {
      const Role before = std::exchange(node->own.role, Role::follower);
      node->own.leader = leader;
      node->service->events().on_role_changed({before, Role::follower, term, leader, "the test said so"});
    }
  }
  void pass(Duration time) { loop.pass(time); }
  void settle() { pass(std::chrono::milliseconds(5)); }

  [[nodiscard]] bool is_linked(NodeId from, NodeId to) {
    return !(*this)[from.value()].is_cut_off && !(*this)[to.value()].is_cut_off;
  }
  void deliver(std::uint64_t number) {
    const Flight& flight = flights[number];
    if (is_linked(flight.from, flight.to)) {
      (*this)[flight.to.value()].service->events().on_service_message(flight.from, flight.message);
    }
  }
  void respond_to_read(std::uint64_t number) {
    const auto [node, request_id] = reads[number];
    Node& reader = (*this)[node.value()];
    reader.apply_committed();
    is_linked(node, leader) ? reader.service->events().on_read_ready(request_id)
                            : reader.service->events().on_dropped(request_id, Dropped::Outcome::never);
  }

  struct Flight {
    NodeId from;
    NodeId to;
    Buffer message;
  };
  fakes::TestLoop loop;
  DayClock clock{loop};
  NoTraces traces;
  NodeId leader;
  Term term;
  Version version = kNextVersion - 1;     ///< the cluster version
  std::uint64_t work_units = UINT64_MAX;  ///< the budget for one call of StateMachine::apply()
  int pauses = 0;
  bool drops_proposals = false;  ///< like a core that is about to lose its leadership
  std::vector<Flight> flights;
  std::vector<std::pair<NodeId, RequestId>> reads;
  std::vector<Entry> log;
  std::vector<std::unique_ptr<Node>> nodes;
};

inline Node::Node(Cluster& the_cluster, NodeId the_id, const ZnodeConfig& config)
    : cluster(the_cluster),
      id(the_id),
      runs_as(config.version),
      entropy(the_id.value()),
      records(memory, cluster.loop, cluster.loop, entropy),
      service(ZnodeService::make(with_entropy(config), {.config = {},
                                                        .group = GroupId(1),
                                                        .self = id,
                                                        .incarnation = Incarnation(1),
                                                        .clock = cluster.clock,
                                                        .loop = cluster.loop,
                                                        .records = records,
                                                        .traces = cluster.traces})) {
  for (std::uint64_t voter = 1; voter <= 3; ++voter) {
    own.membership.voters.emplace_back(voter);
  }
  EXPECT_TRUE(service->state_machine().recover(group::kFirstGeneration).has_value());
  service->attach(*this);
}

inline bool Node::propose(RequestId request_id, Buffer command, NodeId /*origin*/) {
  if (own.role != Role::leader || cluster.leader != id || cluster.drops_proposals) {
    service->events().on_dropped(request_id, Dropped::Outcome::never);
    return true;
  }
  cluster.log.push_back({cluster.term, std::move(command)});
  for (auto& node : cluster.nodes) {
    cluster.loop.arm(cluster.loop.now() + Cluster::kHop * 2, Callback<>::to<&Node::apply_committed>(node.get()));
  }
  return true;
}

inline void Node::read(RequestId request_id) {
  cluster.reads.emplace_back(id, request_id);
  cluster.loop.arm(cluster.loop.now() + Cluster::kHop * 2,
                   Callback<>::to<&Cluster::respond_to_read>(&cluster, cluster.reads.size() - 1));
}

inline bool Node::send_service_message(NodeId to, Buffer message) {
  if (!cluster.is_linked(id, to)) {
    return false;
  }
  cluster.flights.push_back({id, to, std::move(message)});
  cluster.loop.arm(cluster.loop.now() + Cluster::kHop,
                   Callback<>::to<&Cluster::deliver>(&cluster, cluster.flights.size() - 1));
  return true;
}

inline Version Node::cluster_version() const { return cluster.version; }

inline LogIndex Node::committed() const { return LogIndex(cluster.log.size()); }

inline void Node::apply_committed(std::uint64_t) {
  while (!is_cut_off && next_entry < cluster.log.size()) {
    const Cluster::Entry entry = cluster.log[next_entry];
    const EntryId entry_id{LogIndex(next_entry + 1), entry.term};
    if (entry.command.empty()) {
      service->state_machine().skip(entry_id.index);
      service->events().on_term_applied(entry.term);
    } else {
      group::Work work{cluster.work_units};
      if (service->state_machine().apply(entry_id, entry.command, work, {}) == group::WorkStatus::paused) {
        ++cluster.pauses;
        cluster.loop.arm(cluster.loop.now() + Cluster::kHop, Callback<>::to<&Node::apply_committed>(this));
        return;
      }
    }
    ++next_entry;
  }
}

/// A client that records what it receives as short strings: "ok 3", "-101 4", "deleted /a", "closed 2".
class TestClient final : public ZnodeClient {
 public:
  TestClient(Cluster& the_cluster, std::uint64_t node, ZnodeConnect request = {.timeout_ms = 6000})
      : cluster(the_cluster), connection(&cluster[node].service->connect(request, {{"ip", "127.0.0.1"}}, *this)) {
    EXPECT_TRUE(heard.empty()) << "never inside the call";
    cluster.settle();
  }
  ~TestClient() override {
    if (connection != nullptr) {
      connection->close();
    }
  }
  TestClient(const TestClient&) = delete;
  TestClient& operator=(const TestClient&) = delete;

  void on_connected(const ZnodeSession& opened) override { session = opened; }
  [[nodiscard]] bool accepts_responses() const override { return reads; }
  void on_response(const ZnodeResponse& response) override {
    const std::string error =
        response.error == tree::ErrorCode::ok ? "ok" : std::to_string(std::to_underlying(response.error));
    heard.push_back(error + " " + std::to_string(response.xid));
    responses.push_back(response);
  }
  void on_event(const ZnodeEvent& event) override {
    constexpr std::string_view kNames[] = {"", "created", "deleted", "changed", "children"};
    heard.push_back(std::string(kNames[std::to_underlying(event.type)]) + " " + std::string(event.path));
  }
  void on_closed(DisconnectReason reason) override {
    closed = reason;
    connection = nullptr;
  }

  /// Returns the request's xid.
  std::int32_t submit(tree::Operation operation, ByteView body) {
    connection->submit(++last_xid, std::to_underlying(operation), Buffer::copy_of(body));
    return last_xid;
  }
  void create(const tree::test::Creation& creation) {
    submit(tree::Operation::create, tree::test::create_body(creation));
  }
  void set(ByteView path, ByteView data) { submit(tree::Operation::set_data, tree::test::set_data_body(path, data)); }
  void erase(ByteView path) { submit(tree::Operation::erase, tree::test::erase_body(path)); }
  void read(tree::Operation operation, ByteView path, bool watch = false) {
    submit(operation, tree::test::read_body(path, watch));
  }
  void ping() { connection->submit(-2, std::to_underlying(tree::Operation::ping), {}); }
  /// The data in the response to a getData.
  [[nodiscard]] std::string data(std::size_t response) const {
    tree::JuteReader in(responses.at(response).body.view());
    return std::string(in.string());
  }
  std::vector<std::string> hear() {
    cluster.settle();
    return std::exchange(heard, {});
  }

  Cluster& cluster;
  ZnodeSession session;
  std::vector<std::string> heard;
  std::vector<ZnodeResponse> responses;
  std::optional<DisconnectReason> closed;
  std::int32_t last_xid = 0;
  bool reads = true;  ///< see accepts_responses()
  ZnodeConnection* connection;
};

}  // namespace quorate::zookeeper::test
