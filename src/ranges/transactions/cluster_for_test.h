#pragma once
// The test cluster (simulator/fakes/cluster_for_test.h) with a transactional key space on each node.
//
// A test sets the options, and calls start(). Node 1 then leads the range table and the only range. The test sees the
// messages, calls and routed requests that a node receives, and can drop, refuse or inject them.

#include <chrono>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <source_location>
#include <stdexcept>
#include <string>
#include <utility>
#include <vector>

#include <gtest/gtest.h>

#include "consensus/protocols/protocols.h"
#include "env/memory/record_store.h"
#include "ranges/mvcc/key_encoding.h"
#include "ranges/transactions/transaction_context.h"
#include "simulator/fakes/cluster_for_test.h"

namespace quorate::ranges::test {

using namespace std::chrono_literals;
using mvcc::physical_ms_of;
using mvcc::Timestamp;
using mvcc::timestamp_at;

/// A key space and its transactions. The events from one to the other pass through this object.
class Member final : public node::Service, private KeySpaceExtension {
 public:
  Member(node::Node& node, const KeySpaceOptions& settings, const TransactionOptions& options, bool has_transactions)
      : key_space(node, *this, settings), shared{key_space.extend(*this), key_space, options} {
    if (has_transactions) {
      transactions.emplace(key_space, options);
      inner_ = shared.context.extension;
      shared.context.extension = this;
    }
  }

  void inject(std::uint64_t from, const TransactionMessage& message) {
    inner_->on_message(NodeId(from), encode_transaction_message(message));
  }
  template <class Kind>
  void inject_request(std::uint64_t from, const typename Kind::Request& request) {
    const Buffer body = service::encode_request_body<Kind>(request);
    inner_->on_message(NodeId(from), service::encode_call_request({.call = Kind::kId, .body = body}));
  }
  /// Without `transactions`, the response goes to the components that the test has constructed.
  template <class Kind>
  void inject_response(std::uint64_t from, const service::CallMessage& request,
                       const typename Kind::Response& response) {
    const Buffer bytes = service::encode_call_response(request, service::encode_response_body<Kind>(response));
    if (inner_ != nullptr) {
      inner_->on_message(NodeId(from), bytes);
    } else {
      shared.member_calls.on_message(NodeId(from), bytes);
    }
  }
  /// The requests of one call that have arrived, including dropped ones.
  template <class Kind>
  [[nodiscard]] std::vector<service::CallMessage> requested() const {
    std::vector<service::CallMessage> found = requests;
    std::erase_if(found, [](const service::CallMessage& one) { return one.call != Kind::kId; });
    return found;
  }
  /// The messages of one kind that have arrived, including dropped ones.
  template <class Kind>
  [[nodiscard]] std::vector<Kind> received() const {
    std::vector<Kind> found;
    for (const TransactionMessage& message : messages) {
      if (const Kind* one = std::get_if<Kind>(&message)) {
        found.push_back(*one);
      }
    }
    return found;
  }

  // node::Service
  [[nodiscard]] std::string name() const override { return "transactions"; }
  [[nodiscard]] Status open() override { return key_space.open(); }
  void start(const std::function<void()>& ready) override { key_space.start(ready); }
  [[nodiscard]] health::ServiceReport health() const override { return key_space.health(); }
  [[nodiscard]] bool has_pending_requests() const override { return key_space.has_pending_requests(); }
  void shut_down() override { key_space.shut_down(); }
  void close() override { key_space.close(); }

  KeySpace key_space;
  TransactionContext shared;  ///< for components that the test constructs; `transactions` has its own
  std::optional<Transactions> transactions;
  std::vector<TransactionMessage> messages;
  std::vector<service::CallMessage> requests;
  std::vector<service::CallMessage> responses;
  std::vector<Request> routed;    ///< the requests that KeySpace::route() has delivered here
  std::vector<RangeId> proposed;  ///< the range of each write that this node has proposed
  bool drops_messages = false;
  std::function<bool(const Request&)> refuses;  ///< selects routed requests that fail with `refusal`
  Reply refusal{.code = ReplyCode::busy, .reason = "refused by the test"};

 private:
  template <class Event, class... Arguments>
  void forward(Event event, const Arguments&... arguments) {
    if (inner_ != nullptr) {
      (inner_->*event)(arguments...);
    }
  }
  void refuse(std::uint64_t index) { refused_.at(index)(refusal); }

  // KeySpaceExtension
  Ticket submit(Request request, Instant deadline, ReplyCallback to) override {
    routed.push_back(request);
    if (refuses && refuses(request)) {
      shared.context.loop.defer(Callback<>::to<&Member::refuse>(this, refused_.size()));
      refused_.push_back(to);
      return 0;
    }
    return inner_ != nullptr ? inner_->submit(request, deadline, to) : key_space.submit(request, deadline, to);
  }
  void on_message(NodeId from, const Buffer& message) override {
    if (const std::optional<service::CallMessage> call = service::decode_call_message(message)) {
      (call->is_response ? responses : requests).push_back(*call);
    } else {
      messages.push_back(decode_transaction_message(message).value());
    }
    if (!drops_messages) {
      forward(&KeySpaceExtension::on_message, from, message);
    }
  }
  void on_registered() override { forward(&KeySpaceExtension::on_registered); }
  void on_range_table_changed() override { forward(&KeySpaceExtension::on_range_table_changed); }
  void on_proposed(const LocalRange& range) override {
    proposed.push_back(range.id);
    forward(&KeySpaceExtension::on_proposed, range);
  }
  void on_range_changed(const LocalRange& range) override { forward(&KeySpaceExtension::on_range_changed, range); }

  KeySpaceExtension* inner_ = nullptr;
  std::vector<ReplyCallback> refused_;
};

struct Process final : fakes::TestProcess, env::Clock, node::NodeEvents {
  using TestProcess::TestProcess;
  [[nodiscard]] Instant now() const override { return loop.now(); }
  [[nodiscard]] WallTime wall() const override { return {wall_offset_ms + (now() - Instant()) / 1ms}; }
  void on_notice(const node::Notice& /*notice*/) override {}
  void on_failed(const Error& reason) override { ADD_FAILURE() << reason.text; }
  void on_removed(std::string_view reason) override { ADD_FAILURE() << reason; }

  std::int64_t wall_offset_ms = 0;
  std::optional<env::MemoryRecordStore> store;
  std::optional<node::Node> server;
  Member* member = nullptr;
};

struct DurableState {
  env::MemoryRecords records;
  std::uint64_t starts = 0;
};
struct Machine : DurableState, fakes::TestNode<Process> {};

/// A call and, once it has completed, its result.
template <class T>
struct Call {
  [[nodiscard]] Callback<const T&> to() { return Callback<const T&>::template to<&Call::complete>(this); }
  void complete(std::uint64_t, const T& with) { result.emplace(with); }

  Ticket ticket = 0;
  std::optional<T> result;
};
using TimestampCall = Call<Result<Timestamp>>;

inline mvcc::Get get(ByteView key, Timestamp ts) { return {{Buffer::copy_of(key)}, {ts}}; }
inline mvcc::Prewrite prewrite(ByteView key, Timestamp start_ts) {
  const Buffer bytes = Buffer::copy_of(key);
  return {.mutations = {{.key = bytes, .value = bytes}}, .primary = bytes, .start_ts = start_ts, .ttl_ms = 3000};
}
inline mvcc::Prewrite one_phase_commit(ByteView key, Timestamp start_ts) {
  mvcc::Prewrite write = prewrite(key, start_ts);
  write.commit_ts = start_ts + 1;
  return write;
}
inline mvcc::PessimisticLock pessimistic_lock(ByteView key, Timestamp start_ts) {
  const Buffer bytes = Buffer::copy_of(key);
  return {.keys = {{bytes}}, .primary = bytes, .start_ts = start_ts, .for_update_ts = start_ts, .ttl_ms = 3000};
}

class ClusterTest : public ::testing::Test, public fakes::TestCluster<Machine> {
 protected:
  static constexpr Duration kElectionTimeout = 100ms;
  static constexpr Duration kRequestTimeout = 300ms;
  static constexpr std::size_t kMaxPending = 64;  ///< calls per component
  static constexpr GroupId kTable = range_table_group(KeySpaceKind::transactional);
  static constexpr RangeId kFirst = ids_of(KeySpaceKind::transactional).first;
  static constexpr RangeId kUnknown{kFirst.value() + 999};
  using Where = std::source_location;

  ClusterTest() : TestCluster(0) {}

  // ---- nodes
  /// Begins a new cluster.
  void start(std::uint64_t size = 1) {
    nodes = std::vector<Machine>(size);
    for (std::uint64_t n = 1; n <= size; ++n) {
      open(n, /*wall_ms=*/1'700'000'000'000);
    }
    for (std::uint64_t n = 1; n <= size; ++n) {
      await_ready(n);
    }
    lead(kTable, 1);
    lead(group_of(kFirst), 1);
  }
  void restart(std::uint64_t n) {
    open(n, process(n).wall().unix_ms);
    await_ready(n);
  }
  /// Transfers the leadership of `group` to node `n`.
  void lead(GroupId group, std::uint64_t n) {
    if (const NodeId leader = replica(group, n).status().leader; leader != NodeId(n)) {
      replica(group, leader.value()).transfer_leadership(NodeId(n));
      until([&] { return replica(group, n).status().leader == NodeId(n); });
    }
    run(2ms);
  }
  /// Makes node 1 lose the time of a majority: the cluster gets a second voter that never connects.
  void add_voter_with_unknown_clock() {
    const GroupId members = process(1).server->groups_of(*process(1).server->services().front()).at(0);
    replica(members).reconfigure(RequestId(UINT32_MAX), {.voters = {NodeId(1), NodeId(2)}}, {});
    until([&] { return !member().shared.context.clock.majority_time().has_majority; });
  }
  /// Makes node 1's range table refuse further calls, until it has served these reads.
  void overload_range_table() {
    for (std::size_t count = 0; count < 2 * kMaxPending; ++count) {  // ReadIndex has a reserve
      member().shared.range_table.read({}, Instant::max(), new_call<service::Response>().to());
    }
  }
  /// Makes it refuse only writes, for some milliseconds.
  void overload_range_table_writes() {
    nodes[0].disk_delay = 10ms;
    for (std::size_t count = 0; count < kMaxPending; ++count) {
      member().shared.range_table.propose(TransactionCommand(RaiseSafePoint{}), new_call<service::Response>().to());
    }
  }

  [[nodiscard]] Member& member(std::uint64_t n = 1) { return *process(n).member; }
  [[nodiscard]] Transactions& transactions(std::uint64_t n = 1) { return *member(n).transactions; }
  [[nodiscard]] const TransactionState& state() { return member().shared.state(); }
  [[nodiscard]] group::Replica& replica(GroupId group, std::uint64_t n = 1) {
    return process(n).server->host().replica(group);
  }
  /// Node 1's replica of the range that contains `key`.
  [[nodiscard]] const LocalRange& range_at(ByteView key) { return *member().shared.ranges.find(mvcc::encode_key(key)); }

  // ---- calls
  void until(const std::function<bool()>& done, Where where = Where::current()) {
    if (!run_until(done, 1s)) {
      throw std::runtime_error(std::string(where.file_name()) + ":" + std::to_string(where.line()) + ": timed out");
    }
  }
  template <class T>
  Call<T>& new_call() {
    return *static_cast<Call<T>*>(calls_.emplace_back(std::make_shared<Call<T>>()).get());
  }
  template <class T>
  T await(const Call<T>& call, Where where = Where::current()) {
    until([&call] { return call.result.has_value(); }, where);
    return *call.result;
  }
  /// Begins a call of Transactions that returns a timestamp, on node `n`.
  template <class Method, class... Arguments>
  TimestampCall& begin_call(std::uint64_t n, Method method, Arguments... arguments) {
    TimestampCall& call = new_call<Result<Timestamp>>();
    call.ticket = (transactions(n).*method)(arguments..., Instant::max(), call.to());
    return call;
  }
  Timestamp timestamp(std::uint64_t n = 1) { return await(begin_call(n, &Transactions::timestamps, 1U)).value(); }

  [[nodiscard]] Request request_at(ByteView key, mvcc::Operation operation) {
    return {range_at(key).id, range_at(key).descriptor().version, std::move(operation)};
  }
  Call<Reply>& begin(const Request& request, std::uint64_t n = 1, Instant deadline = Instant::max()) {
    Call<Reply>& call = new_call<Reply>();
    call.ticket = has_transactions ? transactions(n).submit(request, deadline, call.to())
                                   : member(n).key_space.submit(request, deadline, call.to());
    return call;
  }
  /// Runs `operation` on node 1, in the range that contains `key`.
  Reply submit(ByteView key, mvcc::Operation operation) { return await(begin(request_at(key, std::move(operation)))); }
  void put(ByteView key) { EXPECT_EQ(submit(key, one_phase_commit(key, timestamp())).code, ReplyCode::done); }

  /// Splits at each letter of `keys`.
  void split(ByteView keys) {
    SplitCommand command;
    for (const char key : keys) {
      command.keys.push_back(mvcc::encode_key({&key, 1}));
    }
    Call<Status>& call = new_call<Status>();
    member().key_space.run_admin_command(command, Instant::max(), call.to());
    EXPECT_TRUE(await(call));
    run(2ms);
  }
  void write_to_table(const TransactionCommand& command) {
    Call<service::Response>& call = new_call<service::Response>();
    member().shared.range_table.propose(command, call.to());
    EXPECT_EQ(await(call).outcome, service::Outcome::ok);
  }
  /// Raises both safe points in the range table, without a visit to the ranges.
  void force_safe_point(Timestamp to) {
    write_to_table(RaiseTxnSafePoint{to});
    write_to_table(RaiseSafePoint{to});
  }

  // ---- read when a node starts
  TransactionOptions options{.retention = {}, .gc_delay = 30ms, .timestamp_window = 10s, .locks_per_page = 2};
  KeySpaceOptions settings{.kind = KeySpaceKind::transactional,
                           .chooses_voters = false,
                           .cores = protocols::find("raft")->cores,
                           .placement = {.balances = false},
                           .split_load = 0};
  std::function<void(node::NodeOptions&)> configure_node = [](node::NodeOptions&) {};
  bool has_transactions = true;  ///< false: the test constructs single components over Member::shared

 private:
  [[nodiscard]] node::NodeOptions node_options(std::uint64_t n) const {
    node::NodeOptions own;
    own.identity = {ClusterId(7), NodeId(n), {}};
    for (std::uint64_t id = 1; id <= nodes.size(); ++id) {
      const std::string name = std::string("n").append(std::to_string(id));
      own.identity.members.push_back({NodeId(id), name, {"http://" + name + ":1"}});
    }
    own.published.name = own.identity.members[n - 1].name;
    own.cores = settings.cores;
    peer::MeshConfig& mesh = own.host.mesh;
    mesh.listen_addresses = {own.published.name + ":1"};
    mesh.instance = {.incarnation = Incarnation(nodes[n - 1].starts), .start = nodes[n - 1].starts};
    own.core.election_timeout = own.service.election_timeout = mesh.silence_limit = kElectionTimeout;
    own.core.heartbeat_interval = mesh.heartbeat_interval = mesh.reconnect_max = kElectionTimeout / 4;
    own.core.campaigns_at_once = n == 1;
    own.service.request_timeout = kRequestTimeout;
    own.service.max_pending_requests = kMaxPending;
    own.host.log.segment_bytes = 64U << 10;
    configure_node(own);
    return own;
  }
  void open(std::uint64_t n, std::int64_t wall_ms) {
    Machine& machine = nodes[n - 1];
    machine.process.reset();
    machine.process = std::make_unique<Process>(network, n, machine.disk, 10 * ++machine.starts + n);
    Process& one = *machine.process;
    one.wall_offset_ms = wall_ms - one.wall().unix_ms;
    one.store.emplace(machine.records, one.loop, one, one.entropy);
    one.server.emplace(node_options(n),
                       group::Environment{one, one.loop, one.entropy, one.files, one.network, *one.store, traces}, one);
    auto created = std::make_unique<Member>(*one.server, settings, options, has_transactions);
    one.member = created.get();
    std::vector<std::unique_ptr<node::Service>> services;
    services.push_back(std::move(created));
    const Status opened = one.server->open(std::move(services));
    if (const Status started = opened ? one.server->start() : opened; !started) {
      throw std::runtime_error(started.error().text);
    }
  }
  void await_ready(std::uint64_t n) {
    until([&] {
      const LocalRange* first = member(n).shared.ranges.find(kFirst);
      return process(n).server->is_ready() && first != nullptr && !first->leader.is_none();
    });
  }

  std::vector<std::shared_ptr<void>> calls_;
};

}  // namespace quorate::ranges::test
