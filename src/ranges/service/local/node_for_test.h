#pragma once
// Node 1 of five, with its LocalRanges. The node is opened but not started: it creates and erases real logs and
// records, but runs no consensus. The test writes the range table, and drives each range through a StubReplica.

#include <algorithm>
#include <chrono>
#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include <gtest/gtest.h>

#include "consensus/protocols/protocols.h"
#include "env/memory/record_store.h"
#include "group/repair/damage_assessment.h"
#include "group/restored_log.h"
#include "ranges/service/local/local_ranges.h"
#include "ranges/service/local/replica_for_test.h"
#include "simulator/fakes/cluster_for_test.h"

namespace quorate::ranges::service_test {

using namespace std::chrono_literals;

/// The stored state of the node before it opens. Numbers are range ids.
struct Disk {
  std::vector<Descriptor> replicas{};  ///< records at index 1
  std::uint64_t uninitialized = 0;
  std::uint64_t logged = 0;     ///< has a log, with or without records
  std::uint64_t replaying = 0;  ///< has a log that is committed up to index 2
  bool has_lost_frame = false;  ///< a range without a log may have lost it
  ByteView members_file{};      ///< the nodes that it lists; empty if there is no such file
  bool needs_proofs = false;
};

/// A record store in memory whose writes and page reads can fail.
class FailingStore final : public env::RecordStore {
 public:
  explicit FailingStore(fakes::TestProcess& process) : inner(memory_, process.loop, process.loop, process.entropy) {}

  env::Lookup get(ByteView key, Callback<> ready) override { return inner.get(key, ready); }
  Result<std::optional<Buffer>> get_blocking(ByteView key) override { return inner.get_blocking(key); }
  std::unique_ptr<env::RecordCursor> scan(ByteView from, ByteView to) override { return inner.scan(from, to); }
  std::unique_ptr<env::RecordCursor> select(env::Selection what) override { return inner.select(std::move(what)); }
  void read_page_async(std::shared_ptr<env::RecordCursor> cursor, std::size_t max_bytes,
                       Callback<Result<env::RecordPage>> done) override {
    fails_reads ? done(fail(ErrorCode::io, "read")) : inner.read_page_async(std::move(cursor), max_bytes, done);
  }
  Status write(env::RecordBatch batch) override {
    return std::exchange(fails_next_write, false) ? fail(ErrorCode::io, "write") : inner.write(std::move(batch));
  }
  void flush(Callback<Status> done) override { inner.flush(done); }
  bool stalled() const override { return inner.stalled(); }
  std::uint64_t size_bytes() const override { return inner.size_bytes(); }

 private:
  env::MemoryRecords memory_;

 public:
  env::MemoryRecordStore inner;
  bool fails_reads = false;
  bool fails_next_write = false;
};

/// The opened node::Node and its environment.
class Platform : private node::NodeEvents, private wal::LogEvents {
  fakes::MemoryNetwork network_;
  fakes::TestDisk disk_;
  fakes::TestTraces traces_;

 public:
  explicit Platform(const Disk& disk) {
    node::NodeOptions options;
    options.identity = {ClusterId(7), NodeId(1), {}};
    for (const NodeId id : nodes_of("12345")) {
      const std::string name = std::string("n").append(std::to_string(id.value()));
      options.identity.members.push_back({id, name, {"http://" + name + ":1"}});
    }
    options.cores = protocols::find("raft")->cores;
    options.host.mesh.instance = {.incarnation = Incarnation(1), .start = 1};
    options.host.mesh.checks_history = disk.needs_proofs;
    options.host.log.segment_bytes = 16U << 10;
    options.host.engine_flush_interval = 1h;
    if (!disk.members_file.empty()) {
      cluster::ServerList list;
      for (const NodeId id : nodes_of(disk.members_file)) {
        list.push_back({options.identity.find(id)->name, options.identity.find(id)->peer_urls.front()});
      }
      options.auto_join = {
          .own_urls = list.front().urls, .read_list = [list] { return list; }, .is_authoritative = true};
    }
    write_log(disk, options);
    node::NodeEvents& events = *this;
    server.emplace(
        options,
        group::Environment{process.loop, process.loop, process.entropy, process.files, process.network, store, traces_},
        events);
    EXPECT_TRUE(server->open({}));
  }
  ~Platform() override { EXPECT_FALSE(has_failed_) << "the node has stopped"; }

  /// Lets time pass. The election timeout is one second.
  void run(Duration time = 500ms) {
    for (; time > Duration(); time -= 100ms) {
      process.loop.pass(100ms);
      while (process.files.complete_one()) {
      }
    }
  }
  /// Flushes and asynchronous reads take until two seconds from now.
  void hang_store() {
    store.inner.behaviour.flushes_hang_until = store.inner.behaviour.reads_hang_until = process.loop.now() + 2s;
  }
  /// True if the node has stopped with an error. An error that is not taken fails the test.
  bool take_failure() { return std::exchange(has_failed_, false); }
  [[nodiscard]] env::RecordStore& record_store() { return server->environment().records; }
  [[nodiscard]] bool has_records(GroupId id) { return std::ranges::count(server->groups_with_records(), id) != 0; }
  void write_record(GroupId id, records::Kind kind = records::Kind::pair) {
    env::RecordBatch batch;
    batch.put(Buffer::adopt(records::key_of(group::RecordSpace{id, group::kFirstGeneration}.first(), kind)),
              Buffer::copy_of("?"));
    EXPECT_TRUE(record_store().write(std::move(batch)));
  }

  fakes::TestProcess process{network_, 1, disk_, /*seed=*/1};
  FailingStore store{process};
  std::optional<node::Node> server;

 private:
  void write_log(const Disk& disk, const node::NodeOptions& options) {
    if (disk.logged == 0 && disk.replaying == 0 && !disk.has_lost_frame) {
      return;
    }
    wal::Recovery found;
    const auto log = wal::Log::open(process.files, process.loop, process.loop, process.entropy,
                                    options.host.log_directory, options.host.log, found)
                         .value();
    log->set_events(this);
    const auto append = [&](std::uint64_t id, std::vector<wal::LogOp> ops) {
      if (id != 0) {
        log->append(group_of(RangeId(id)), WriteSeq(1), std::move(ops));
        run();
      }
    };
    const auto begin = [](Buffer state) { return group::restored_log(membership_of("123"), std::move(state)); };
    const Buffer state = options.cores.state_after_snapshot(group::kRestoredEntry);
    constexpr ByteView kLost = "the lost frame";
    if (disk.has_lost_frame) {
      append(99, begin(Buffer::copy_of(kLost)));
      append(99, begin(state));
    }
    append(disk.logged, begin(state));
    append(disk.logged, group::loss_repaired_frame());
    append(disk.replaying, begin(state));
    wal::LogOp noop;
    noop.kind = wal::LogOp::Kind::put;
    noop.entry.id = {LogIndex(2), Term(1)};
    append(disk.replaying, {noop});
    append(disk.replaying, group::persisted_commit_frame(noop.entry.id.index));
    for (auto& [name, content] : disk_.files) {
      if (const std::size_t at = content.durable.find(kLost); at != std::string::npos) {
        content.durable.replace(at, kLost.size(), kLost.size(), '?');
      }
    }
  }

  void on_notice(const node::Notice&) override {}
  void on_failed(const Error&) override { has_failed_ = true; }
  void on_removed(std::string_view) override { has_failed_ = true; }
  void on_durable(GroupId, WriteSeq) override {}
  void on_log_failed(const Error&) override { has_failed_ = true; }

  bool has_failed_ = false;
};

class LocalNode : public Platform, public RangeEvents, private RangeTableObserver {
 public:
  /// Unless `opens` is set, the test calls LocalRanges::open().
  explicit LocalNode(const Disk& disk = {}, KeySpaceOptions options = {}, bool opens = true)
      : Platform(disk), context(*server, completed(std::move(options))) {
    env::RecordBatch batch;
    for (const Descriptor& range : disk.replicas) {
      RangeStateMachine::bootstrap(range, nullptr, batch);
    }
    EXPECT_TRUE(record_store().write(std::move(batch)));
    if (disk.uninitialized != 0) {
      write_record(group_of(RangeId(disk.uninitialized)));
    }
    EXPECT_TRUE(!opens || ranges.open());
  }
  ~LocalNode() override { server.reset(); }

  // ---- the rest of the cluster
  LocalNode& write(const RangeTableCommand& command) {
    const Buffer entry = group::encode_command({}, encode_range_table_command(command).view());
    table_log_.append(consensus::EntryKind::command, entry).apply();
    return *this;
  }
  LocalNode& report(std::vector<Descriptor> listed) { return write(ReportDescriptors{std::move(listed)}); }
  /// An unsafe recovery. The new ranges have ids from 10.
  LocalNode& replace(const Descriptor& lost, std::uint64_t survivor = 1, std::vector<Replacement> further = {}) {
    report({lost}).write(AllocateIds{10 - std::clamp<std::uint64_t>(table.table().next_id.value(), 1, 10)});
    return write(ReplaceRange{lost, NodeId(survivor), std::move(further)});
  }
  LocalNode& save_table() {
    table_log_.save();
    return *this;
  }
  /// Sets the ranges that have a leader on some node.
  LocalNode& with_leaders(std::set<std::uint64_t> ids) {
    led_ = std::move(ids);
    return *this;
  }
  /// Sets the ranges that have committed an entry.
  LocalNode& with_commits(std::set<std::uint64_t> ids) {
    committed_ = std::move(ids);
    return *this;
  }

  // ---- this node
  LocalNode& reconcile() {
    ranges.follow_range_table();
    run();
    return *this;
  }
  [[nodiscard]] LocalRange& local(std::uint64_t id) const { return *ranges.find(RangeId(id)); }
  [[nodiscard]] StubReplica& replica(std::uint64_t id) { return replicas_.at(RangeId(id)); }
  /// Like replica(), and makes it a follower of node 2.
  StubReplica& follower(std::uint64_t id) {
    local(id).leader = NodeId(2);
    return replica(id);
  }
  [[nodiscard]] std::string state_of(std::uint64_t id) {
    if (const LocalRange* range = ranges.find(RangeId(id))) {
      return range->state().is_uninitialized() ? "uninitialized" : "running";
    }
    const GroupId own = group_of(RangeId(id));
    const group::Host& host = server->host();
    if (host.has_group(own)) {
      return "stopping";
    }
    if (has_records(own)) {
      return "records";
    }
    if (std::ranges::count(host.retired_groups(), own) != 0) {
      return "tombstone";
    }
    if (std::ranges::count(host.absent_groups(), own) != 0) {
      return "log";
    }
    return "absent";
  }
  /// The keys of a running replica, concatenated; otherwise state_of().
  [[nodiscard]] std::string keys_of(std::uint64_t id) {
    if (state_of(id) != "running") {
      return state_of(id);
    }
    std::string keys;
    for (const auto at = local(id).state_machine.records().scan({}, {}, {}); at->valid(); at->next()) {
      keys += at->key().substr(records::kPrefixBytes);
    }
    return keys;
  }

  std::set<RangeId> campaigning;  ///< the replicas that were told to campaign at once
  int leader_changes = 0;
  RangeId asked;  ///< the range whose leader was last asked for proof
  Context context;
  RangeTableStateMachine table{range_table_group(KeySpaceKind::raw), ids_of(KeySpaceKind::raw), record_store(), *this};
  LocalRanges ranges{context, table, *this};

 private:
  KeySpaceOptions completed(KeySpaceOptions options) {
    options.page_bytes = 1;
    options.cores = server->options().cores;
    options.cores.make = [this](const consensus::CoreConfig& config, consensus::PersistedState state) {
      if (config.campaigns_at_once) {
        campaigning.insert(range_of(config.group));
      }
      return server->options().cores.make(config, std::move(state));
    };
    return options;
  }

  // RangeEvents
  void on_changed(LocalRange& range) override {
    if (const group::Replica* real = range.replica; dynamic_cast<const StubReplica*>(real) == nullptr) {
      replicas_.erase(range.id);
      StubReplica& stub = replicas_.try_emplace(range.id, range.state_machine, record_store()).first->second;
      stub.own = real->status();
      stub.own.commit = real->committed();
      range.replica = &stub;
    }
    ranges.index_start(range);
    ranges.reconcile_soon(range.id);
  }
  bool on_split_child(LocalRange& parent, const Descriptor& child, LogIndex) override {
    return ranges.create_child(parent, child, LogIndex(1));  // the host's replica has applied no later index
  }
  bool may_split(LocalRange& parent, const Split& split, Callback<> ready) override {
    return ranges.may_split(parent, split, ready);
  }
  bool may_install_snapshot(LocalRange& range, const Descriptor& later) override {
    return ranges.may_install_snapshot(range, later);
  }
  bool may_campaign(const LocalRange& range) const override { return ranges.may_campaign(range); }
  bool has_leader(RangeId range) const override { return led_.contains(range.value()); }
  bool has_committed(RangeId range) const override { return committed_.contains(range.value()); }
  void ask_for_proof(RangeId range, RangeId) override { asked = range; }
  void on_leader_changed(LocalRange&) override { ++leader_changes; }
  void on_command_applied(LocalRange&, const group::RequestOrigin&, Reply) override {}
  void on_dropped(Ticket, consensus::Dropped::Outcome) override {}
  void on_read_ready(LocalRange&, Ticket) override {}
  void on_leaving(LocalRange&) override {}

  // RangeTableObserver
  void on_entry_changed(RangeId range) override { ranges.reconcile_soon(range); }
  void on_command_applied(const group::RequestOrigin&, RangeId) override {}
  void on_nodes_changed() override {}
  void on_replaced() override {}

  StubReplica table_log_{table, record_store()};
  std::map<RangeId, StubReplica> replicas_;
  std::set<std::uint64_t> led_;
  std::set<std::uint64_t> committed_;
};

/// A row of a table. Each row gets a new node.
template <class Node>
struct Row {
  const char* description;
  const char* expected;
  void (*arrange)(Node&) = [](Node&) {};
};

/// For each row: opens a node on `disk`, calls `prepare` and the row's function, and compares what `observe` returns.
template <class Node = LocalNode>
struct Table {
  Disk disk{};
  void (*prepare)(Node&) = [](Node&) {};
  std::string (*observe)(Node&) = nullptr;

  void check(std::initializer_list<Row<Node>> rows) const {
    for (const Row<Node>& row : rows) {
      SCOPED_TRACE(row.description);
      Node node(disk);
      prepare(node);
      row.arrange(node);
      EXPECT_EQ(observe(node), row.expected);
    }
  }
};

inline std::string yes_if(bool is_so) { return is_so ? "yes" : "no"; }

}  // namespace quorate::ranges::service_test
