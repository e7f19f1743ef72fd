#pragma once
// The fixture of scripted scenarios: real nodes on the simulated cluster, without random faults, clients or balancing.
//
// A scenario begins with five servers. One range has all keys, is on servers 1 to 3, and is led by server 1. Server 5
// leads the range table and the membership group, and gets the admin commands. Servers are named by their numbers, and
// ranges by any of their keys. Times are in election timeouts.
//
// The rules of README.md are checked at every step. The first violation stops virtual time and fails the test, and so
// does a step that does not finish. With QUORATE_VERBOSE=1 in the environment, a scenario prints its events.

#include <algorithm>
#include <chrono>
#include <cstdint>
#include <cstdlib>
#include <functional>
#include <iostream>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include <gtest/gtest.h>

#include "consensus/protocols/protocols.h"
#include "ranges/mvcc/key_encoding.h"
#include "ranges/sim/event_text.h"
#include "ranges/sim/range_observer.h"
#include "simulator/runs/diagram_narrator.h"

namespace quorate::ranges::simulated {

/// Receives the result of an asynchronous call.
template <class Value>
struct Pending {
  std::optional<Value> result;

  Callback<const Value&> callback() { return Callback<const Value&>::template to<&Pending::set>(this); }
  void set(std::uint64_t, const Value& value) { result = value; }
};

class Scenario : public ::testing::Test, public sim::ClusterObserver {
 protected:
  using Number = std::uint32_t;  ///< of a server
  static constexpr Number kAdmin = 5;

  static sim::NodeSettings five_servers() {
    sim::NodeSettings nodes;
    nodes.node_count = 5;
    nodes.has_learners = nodes.writes_in_order = true;
    nodes.factory = protocols::find("raft")->cores;
    nodes.core.heartbeat_interval = nodes.service.steady_link_after = std::chrono::milliseconds(20);
    nodes.core.election_timeout = nodes.service.election_timeout = std::chrono::milliseconds(100);
    nodes.service.request_timeout = 6 * nodes.core.election_timeout;
    nodes.log.segment_bytes = 1U << 17;
    return nodes;
  }
  static ServerOptions key_space(KeySpaceKind kind, std::size_t replicas = 3, TransactionOptions transactions = {}) {
    return {{{.kind = kind, .placement = {.replicas = replicas, .balances = false}, .split_load = 0}}, transactions};
  }

  explicit Scenario(ServerOptions options = key_space(KeySpaceKind::raw), sim::NodeSettings nodes = five_servers(),
                    std::uint64_t seed = 1)
      : cluster(std::move(nodes), sim::Random(seed), result_), ranges(cluster, std::move(options)) {}
  ~Scenario() override { cluster.remove_servers(); }

  void SetUp() override {
    start_cluster();
    ASSERT_FALSE(cluster.has_failed());
    lead_cluster(kAdmin);
    lead("", 1);
  }
  void TearDown() override { EXPECT_FALSE(cluster.has_failed()) << result_.violation; }

  /// Starts all servers, and waits for the first range.
  void start_cluster() {
    if (std::getenv("QUORATE_VERBOSE") != nullptr) {
      cluster.narrator =
          std::make_unique<sim::Narrator>(cluster.queue(), [](std::string_view line) { std::cout << line << '\n'; });
    }
    printer_.describe_message = [](ByteView) { return std::string(); };
    ranges.on_transactional_write = [](const mvcc::Operation&, const Reply&) {};
    cluster.observers.push_back(this);
    cluster.add_initial_daemons();
    core_checks_ = &cluster.check_cores();
    ranges.observe(*core_checks_, &printer_);
    cluster.start_all();
    await("the first range", [&] { return ranges.has_first_ranges(); });
  }

  sim::CoreChecks& core_checks() const { return *core_checks_; }

  // ---- time
  Duration timeouts(double count) const {
    return std::chrono::duration_cast<Duration>(count * cluster.election_timeout());
  }
  void wait(double count) { cluster.run_for(timeouts(count)); }
  /// Runs until `done` holds. Fails the test if it does not hold soon.
  bool await(const std::string& what, const std::function<bool()>& done) {
    if (!cluster.run_until(timeouts(60), done) && !cluster.has_failed()) {
      cluster.fail("V-11: waited in vain for " + what + cluster.describe());
    }
    return !cluster.has_failed();
  }
  /// A place for the result of a call. It is valid until the test ends.
  template <class Value>
  Pending<Value>& new_call() {
    return *static_cast<Pending<Value>*>(calls_.emplace_back(std::make_shared<Pending<Value>>()).get());
  }
  template <class Value>
  Value result_of(const Pending<Value>& pending) {
    await("the result of a call", [&] { return pending.result.has_value(); });
    return pending.result.value_or(Value());
  }

  // ---- faults
  void crash(Number number) { cluster.end(server(number), /*loses_power=*/false); }
  void start(Number number) { cluster.start(server(number)); }
  void cut(Number one, Number other) {
    cluster.network().block(one, other);
    cluster.network().block(other, one);
  }
  void isolate(Number number) {
    for (const Server* other : cluster.servers([&](const Server& one) { return one.number() != number; })) {
      cut(number, other->number());
    }
  }
  void heal() { cluster.network().heal_all(); }
  /// The server's log writes do not complete for this long.
  void hang_disk(Number number, double count) { server(number).disk().hang(timeouts(count)); }
  /// From now on, the server's records do not become durable. Its log still does.
  void hold_flushes(Number number) { server(number).set_engine({.flush_delay = std::chrono::hours(1000)}); }
  /// A crash that loses all unflushed records, whereas crash() keeps some at random. No scan may be running.
  void crash_before_flush(Number number) {
    server(number).directory().records->crash(0);
    crash(number);
    server(number).set_engine({});
  }

  // ---- the state
  static std::vector<NodeId> ids(const std::vector<Number>& numbers) {
    return std::vector<NodeId>(numbers.begin(), numbers.end());
  }
  Server& server(Number number) const { return cluster.server(number); }
  KeySpace& key_space_on(Number number) const { return key_space_of(server(number), ranges.options().kind); }
  /// The latest descriptor that any replica has applied for the range of `key`.
  Descriptor range(const std::string& key) const {
    const std::vector<const RangeState*> all = ranges.present();
    const auto has_key = [&](const RangeState* one) { return one->descriptor.contains(bound_of(key)); };
    return (*std::ranges::find_if(all, has_key))->descriptor;
  }
  /// The server's replica of the range of `key`; null if it has none.
  const RangeStateMachine* replica(Number number, const std::string& key) const {
    return state_machine_of(server(number), range(key).id);
  }
  /// The consensus state of that replica; empty if the server has none.
  consensus::CoreStatus status(Number number, const std::string& key) const {
    return status_of(server(number), range(key).id).value_or(consensus::CoreStatus());
  }
  /// Waits until the range of `key` has a leader. A deposed leader that does not know it yet may be returned.
  Number leader(const std::string& key) { return leader_of(group_of(range(key).id)); }
  /// How often any server has passed this trace point.
  std::uint64_t traced(std::string_view name) { return result_.trace_points[name]; }

  // ---- admin commands. Except for send(), they wait until the command has succeeded.
  Pending<Status>& send(AdminCommand command, Number via = kAdmin) {
    Pending<Status>& pending = new_call<Status>();
    key_space_on(via).run_admin_command(std::move(command), server(via).now() + timeouts(50), pending.callback());
    return pending;
  }
  void run(AdminCommand command, Number via = kAdmin) {
    if (const Status done = result_of(send(std::move(command), via)); !done) {
      cluster.fail("an admin command fails: " + done.error().text + cluster.describe());
    }
  }
  void split(const std::string& key, Number via = kAdmin) { run(SplitCommand{{bound_of(key)}}, via); }
  /// The command that merges the range of `right` into that of `left`.
  StepCommand merging(const std::string& left, const std::string& right) const {
    return {{.kind = Step::Kind::merge, .range = range(left).id, .source = range(right).id}};
  }
  StepCommand moving(const std::string& key, const std::vector<Number>& voters) const {
    return {{.kind = Step::Kind::move, .range = range(key).id, .voters = ids(voters)}};
  }
  void merge(const std::string& left, const std::string& right) { run(merging(left, right)); }
  void move(const std::string& key, const std::vector<Number>& voters) { run(moving(key, voters)); }
  void lead(const std::string& key, Number number) {
    run(StepCommand{{.kind = Step::Kind::lead, .range = range(key).id, .leader = NodeId(number)}});
  }
  /// Makes the server the leader of the range table and of the membership group.
  void lead_cluster(Number number) {
    for (const GroupId group : sim::permanent_groups(server(number))) {
      for (int attempt = 0; attempt < 5 && leader_of(group) != number; ++attempt) {
        server(leader_of(group)).host().replica(group).transfer_leadership(NodeId(number));
        wait(1);
      }
      cluster.check(leader_of(group) == number ? "" : "V-11: a group keeps its leader" + cluster.describe());
    }
  }

  // ---- requests. They go to the leader of the range of `key`, and are not retried.
  static Buffer bytes(const std::string& text) { return Buffer::copy_of(text); }
  Pending<Reply>& send(const std::string& key, Operation operation) {
    const Number number = leader(key);
    return send_to(number, {range(key).id, range(key).version, std::move(operation)});
  }
  Pending<Reply>& send_to(Number number, Request request) {
    Pending<Reply>& pending = new_call<Reply>();
    if (ranges.options().kind == KeySpaceKind::raw) {
      static_cast<void>(ranges.checker().on_request(request));  // the checker accepts only writes that it knows
      key_space_on(number).submit(std::move(request), Instant::max(), pending.callback());
    } else {
      transactions_of(server(number)).submit(std::move(request), Instant::max(), pending.callback(), timeouts(5));
    }
    return pending;
  }
  Reply call(const std::string& key, Operation operation) { return result_of(send(key, std::move(operation))); }
  /// Sends a request that must succeed.
  Reply require(const std::string& key, Operation operation) {
    Reply reply = call(key, std::move(operation));
    cluster.check(reply.code == ReplyCode::done ? "" : "a request fails: " + text_of(reply) + cluster.describe());
    return reply;
  }

  // ---- a raw key space. No two writes of a scenario may be equal.
  static Put putting(const std::string& key, const std::string& value) { return {{{bytes(key), bytes(value)}}}; }
  void put(const std::string& key, const std::string& value) { require(key, putting(key, value)); }
  /// The value, or "none".
  std::string get(const std::string& key) {
    const Reply reply = require(key, Get{{bytes(key)}});
    return reply.pairs.empty() ? "none" : std::string(reply.pairs.front().value.view());
  }

 private:
  std::string bound_of(const std::string& key) const {
    return ranges.options().kind == KeySpaceKind::raw ? key : mvcc::encode_bound(key);
  }
  Number leader_of(GroupId group) {
    return await("a leader", [&] { return cluster.leader_of(group) != nullptr; }) ? cluster.leader_of(group)->number()
                                                                                  : cluster.members().front()->number();
  }

  sim::RunResult result_;
  sim::RunPrinter printer_;
  sim::CoreChecks* core_checks_ = nullptr;
  std::vector<std::shared_ptr<void>> calls_;

 protected:
  Cluster cluster;
  RangeObserver ranges;
};

}  // namespace quorate::ranges::simulated
