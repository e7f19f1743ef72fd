#pragma once
// For the tests of this folder: three znode services on a scripted cluster, and a client.

#include <memory>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include <gtest/gtest.h>

#include "env/memory/record_store.h"
#include "group/state_machine/record_space.h"
#include "simulator/fakes/scripted_cluster_for_test.h"
#include "zookeeper/service/znode_service.h"
#include "zookeeper/tree/requests_for_test.h"

namespace quorate::zookeeper::test {

using consensus::Role;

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

class Node final : public fakes::ScriptedReplica<Cluster> {
 public:
  Node(Cluster& cluster, NodeId id, const ZnodeConfig& config);

  group::GroupEvents& events() override { return service->events(); }
  group::WorkStatus apply(const EntryId& entry_id, const Buffer& command, Callback<> ready) override;
  [[nodiscard]] std::optional<Instant> linked_since(NodeId peer) const override {
    return unlinked.contains(peer) ? std::nullopt : ScriptedReplica::linked_since(peer);
  }

  [[nodiscard]] ZnodeConfig with_entropy(ZnodeConfig config) {
    config.entropy = &entropy;
    return config;
  }

  std::set<NodeId> unlinked;
  env::MemoryRecordStore records;
  std::unique_ptr<ZnodeService> service;
};

class Cluster : public fakes::ScriptedCluster<Node> {
 public:
  explicit Cluster(const ZnodeConfig& config = {}) {
    appends_no_op = true;
    applies_before_reads = true;
    for (std::uint64_t i = 1; i <= 3; ++i) {
      nodes.push_back(std::make_unique<Node>(*this, NodeId(i), config));
    }
    elect(1);
    pass(std::chrono::milliseconds(10));
  }
  ~Cluster() { destroy_nodes(); }

  /// No node knows a leader any more.
  void lose_leader() {
    leader = NodeId();
    for (auto& node : nodes) {
      const Role before = std::exchange(node->own.role, Role::follower);
      node->own.leader = leader;
      node->service->events().on_role_changed({before, Role::follower, term, leader, "the test said so"});
    }
  }

  DayClock clock{loop};
  std::uint64_t work_units = UINT64_MAX;  ///< the budget for one call of StateMachine::apply()
};

inline Node::Node(Cluster& the_cluster, NodeId the_id, const ZnodeConfig& config)
    : ScriptedReplica(the_cluster, the_id),
      records(memory, cluster.loop, cluster.loop, entropy),
      service(ZnodeService::make(with_entropy(config), {.config = {},
                                                        .group = GroupId(1),
                                                        .self = id,
                                                        .incarnation = Incarnation(1),
                                                        .clock = cluster.clock,
                                                        .loop = cluster.loop,
                                                        .records = records,
                                                        .traces = cluster.traces})) {
  runs_as = config.version;
  known_member_urls = {{NodeId(1), "http://a:1"}, {NodeId(2), "http://b:1"}, {NodeId(3), "https://c:1,http://d:1"}};
  EXPECT_TRUE(service->state_machine().recover(group::kFirstGeneration).has_value());
  service->attach(*this);
}

inline group::WorkStatus Node::apply(const EntryId& entry_id, const Buffer& command, Callback<> ready) {
  if (command.empty()) {
    service->state_machine().skip(entry_id.index);
    events().on_term_applied(entry_id.term);
    return group::WorkStatus::done;
  }
  group::Work work{cluster.work_units};
  return service->state_machine().apply(entry_id, command, work, ready);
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
  [[nodiscard]] bool admit_watches(bool) override { return has_room_for_watches; }
  void on_response(const ZnodeResponse& response) override {
    const std::string error =
        response.error == tree::ErrorCode::ok ? "ok" : std::to_string(std::to_underlying(response.error));
    heard.push_back(error + " " + std::to_string(response.xid));
    responses.push_back(response);
  }
  void on_event(const ZnodeEvent& event) override {
    constexpr std::string_view kNames[] = {"", "created", "deleted", "changed", "children"};
    heard.push_back(std::string(kNames[std::to_underlying(event.type)]) + " " + std::string(event.path));
    if (closes_on_event) {
      std::exchange(connection, nullptr)->close();
    }
  }
  void on_closed(DisconnectReason reason) override {
    closed = reason;
    connection = nullptr;
  }

  /// Returns the request's xid.
  std::int32_t submit(tree::Operation operation, ByteView body) {
    connection->touch();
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
  void ping() {
    connection->touch();
    connection->submit(-2, std::to_underlying(tree::Operation::ping), {});
  }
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
  bool has_room_for_watches = true;
  bool closes_on_event = false;
  ZnodeConnection* connection;
};

}  // namespace quorate::zookeeper::test
