#pragma once
// The test cluster (simulator/fakes/cluster_for_test.h) for this folder. Each node is a complete host: log, links,
// engine and replicas. Its state machine records what it applied.

#include <functional>
#include <map>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "codec/reader.h"
#include "codec/writer.h"
#include "env/memory/record_store.h"
#include "env/memory/run_length_compressor.h"
#include "group/fakes_for_test.h"
#include "group/host/host.h"
#include "simulator/fakes/cluster_for_test.h"

namespace quorate::group {

/// Stores the commands that it applies as records, by index. One more record has the last applied index.
class JournalStateMachine final : public StateMachine {
 public:
  JournalStateMachine(GroupId group, env::RecordStore& records) : group_(group), records_(records) {}

  [[nodiscard]] Result<LogIndex> recover(Generation generation) override {
    begin_restore(generation);
    const RecordSpace space{group_, generation};
    for (auto cursor = records_.scan(space.first().view(), space.end_key().view()); cursor->valid(); cursor->next()) {
      QUORATE_TRY(restore(cursor->key().substr(kSpaceBytes), cursor->value()));
    }
    adopt_restored();
    return applied_;
  }
  void begin_restore(Generation generation) override { restored_ = {.generation = generation}; }
  [[nodiscard]] Status restore(ByteView key, ByteView value) override {
    const std::uint64_t index = big_endian(key);
    if (index == 0) {
      restored_.applied = LogIndex(codec::Reader(value).u64());
    } else {
      restored_.journal[index] = std::string(value);
    }
    return {};
  }
  [[nodiscard]] Result<LogIndex> finish_restore() override { return restored_.applied; }
  void adopt_restored() override {
    generation_ = restored_.generation;
    journal = std::move(restored_.journal);
    applied_ = restored_.applied;
    collected_ = applied_;
    abandon_restore();
  }
  void abandon_restore() override { restored_ = {}; }
  [[nodiscard]] WorkStatus apply(const EntryId& id, const Buffer& command, Work&, Callback<>) override {
    EXPECT_EQ(id.index, applied_.next());
    journal[id.index.value()] = std::string(command.view());
    applied_ = id.index;
    return WorkStatus::done;
  }
  void skip(LogIndex index) override {
    EXPECT_EQ(index, applied_.next());
    applied_ = index;
  }
  [[nodiscard]] LogIndex applied() const override { return applied_; }
  [[nodiscard]] LogIndex collect(LogIndex durable, env::RecordBatch& batch) override {
    for (auto at = journal.upper_bound(collected_.value()); at != journal.end() && at->first <= durable.value(); ++at) {
      batch.put(key(at->first), Buffer::copy_of(at->second));
    }
    collected_ = durable;
    codec::Writer writer;
    writer.u64(durable.value());
    batch.put(key(0), writer.take_buffer());
    return durable;
  }
  void hash_into(Hasher& hasher) const override {
    for (const auto& [index, command] : journal) {
      hasher.add(index);
      hasher.add(command);
    }
  }
  [[nodiscard]] std::uint64_t snapshot_bytes() const override { return claimed_bytes; }

  std::uint64_t claimed_bytes = 0;
  std::map<std::uint64_t, std::string> journal;

 private:
  [[nodiscard]] Buffer key(std::uint64_t index) const {
    codec::Writer writer;
    writer.bytes(RecordSpace{group_, generation_}.first().view());
    for (int shift = 56; shift >= 0; shift -= 8) {
      writer.u8(static_cast<std::uint8_t>(index >> shift));
    }
    return writer.take_buffer();
  }
  [[nodiscard]] static std::uint64_t big_endian(ByteView bytes) {
    std::uint64_t value = 0;
    for (const char byte : bytes) {
      value = value << 8 | static_cast<unsigned char>(byte);
    }
    return value;
  }

  struct Restored {
    Generation generation;
    LogIndex applied;
    std::map<std::uint64_t, std::string> journal;
  };

  GroupId group_;
  env::RecordStore& records_;
  Generation generation_ = kFirstGeneration;
  LogIndex applied_;
  LogIndex collected_;
  Restored restored_;
};

/// Stores the decided cells of a protocol without a log.
class DecidedCells final : public CellStateMachine, public CellEvents {
 public:
  void decide(const Buffer& cell, const Buffer& value) override {
    const auto [known, is_new] = values.try_emplace(std::string(cell.view()), value.view());
    EXPECT_TRUE(is_new || known->second == value.view()) << "a cell is decided once";
  }
  void on_read_ready(RequestId) override { ++served; }
  void on_refused(RequestId) override { ++refused; }

  std::map<std::string, std::string> values;
  int served = 0;
  int refused = 0;
};

/// Counts the events that a service would act on.
class CountingService final : public GroupEvents {
 public:
  void on_role_changed(const consensus::RoleChanged& change) override { role = change.to; }
  void on_dropped(RequestId, consensus::Dropped::Outcome) override { ++dropped; }
  void on_read_ready(RequestId) override { ++served; }
  void on_service_message(NodeId, Buffer message) override { messages.emplace_back(message.view()); }
  void on_peer_down(NodeId) override { ++peers_lost; }
  void on_configuration_changed(const consensus::ConfigurationChanged& change) override { last_change = change; }
  void on_reconfiguration_refused(RequestId, consensus::ReconfigureRefusal) override { ++refused; }
  void on_snapshot_event(const SnapshotEvent& snapshot_event) override { snapshot_events.push_back(snapshot_event); }

  int refused = 0;
  consensus::ConfigurationChanged last_change;
  consensus::Role role = consensus::Role::follower;
  std::vector<SnapshotEvent> snapshot_events;
  int dropped = 0;
  int served = 0;
  int peers_lost = 0;
  std::vector<std::string> messages;
};

/// Everything that a killed process loses.
struct HostProcess final : fakes::TestProcess, HostEvents {
  using TestProcess::TestProcess;
  void on_stopped(const Error& error) override { stopped = error.text; }
  void on_peer_rejected(NodeId, std::string_view) override {}
  void on_removed(std::string_view) override {}

  env::RunLengthCompressor compressor{loop, loop};
  std::unique_ptr<env::MemoryRecordStore> records;
  std::vector<std::unique_ptr<JournalStateMachine>> state_machines;
  std::vector<std::unique_ptr<CountingService>> services;
  std::vector<std::unique_ptr<DecidedCells>> cells;  ///< instead of both, without a log
  std::unique_ptr<Host> host;
  std::string stopped;
};

struct HostDirectory {
  env::MemoryRecords records;
  std::uint64_t incarnation = 0;
};
/// In this order, the records outlive the process.
struct HostNode : HostDirectory, fakes::TestNode<HostProcess> {};

class Cluster : public fakes::TestCluster<HostNode> {
 public:
  using Node = HostNode;
  using Process = HostProcess;

  struct Options {
    std::uint64_t nodes = 3;
    std::uint64_t groups = 3;
    consensus::CoreFactory factory;
    std::uint64_t ids_after = 0;   ///< group n has the id ids_after + n
    consensus::CoreConfig core{};  ///< the node and the members are filled in
    wal::LogOptions log{.segment_bytes = 64U << 10, .cache_bytes = 32U << 10};
    Duration flush_interval = std::chrono::milliseconds(200);
    std::uint64_t tail_entries = 1'000'000;
    std::uint64_t catch_up_entries = 1'000'000;
    Duration log_retention{};
    std::function<void(HostConfig&)> configure{};
    bool has_compressor = true;
    bool records_quarantined = false;
    bool keeps_unflushed = true;  ///< a killed engine keeps some of the records that it had not flushed
    Duration scrub_interval{};
    std::uint64_t snapshot_bytes_per_second = 0;
    SnapshotLimits snapshots{.chunk_bytes = 1000, .window_chunks = 4, .stall_timeout = std::chrono::seconds(2)};
  };

  explicit Cluster(Options chosen) : TestCluster(chosen.nodes), options(std::move(chosen)) {}

  Status start(std::uint64_t index);
  /// Adds a group to a node, before its start or while it runs. Groups are numbered from 1 on.
  Status add_group(std::uint64_t index, std::uint64_t group);
  void kill(std::uint64_t index);
  /// The leader of `group`, or 0.
  [[nodiscard]] std::uint64_t leader_of(std::uint64_t group) const {
    for (std::uint64_t i = 1; i <= nodes.size(); ++i) {
      if (is_reachable(i) && nodes[i - 1].process->services[group - 1]->role == consensus::Role::leader) {
        return i;
      }
    }
    return 0;
  }
  [[nodiscard]] bool all_led() const {
    for (std::uint64_t group = 1; group <= options.groups; ++group) {
      if (leader_of(group) == 0) {
        return false;
      }
    }
    return true;
  }
  [[nodiscard]] GroupId id_of(std::uint64_t group) const { return GroupId(options.ids_after + group); }
  [[nodiscard]] JournalStateMachine& state_machine(std::uint64_t index, std::uint64_t group) {
    return *process(index).state_machines[group - 1];
  }
  /// Proposes at the group's leader; false if there is none, or it refuses.
  bool propose(std::uint64_t group, const std::string& command) {
    const std::uint64_t leader = leader_of(group);
    return leader != 0 && process(leader)
                              .host->replica(id_of(group))
                              .propose(RequestId(++last_request_id), Buffer::copy_of(command), {});
  }
  /// The same at any node, for a protocol without a log.
  bool propose_cell(std::uint64_t node, std::uint64_t group, const std::string& cell, const std::string& value) {
    return process(node)
        .host->cells(GroupId(group))
        .propose(RequestId(++last_request_id), Buffer::copy_of(cell), Buffer::copy_of(value));
  }
  /// Every live node has applied the same entries of every group.
  [[nodiscard]] bool all_equal() {
    for (std::uint64_t group = 1; group <= options.groups; ++group) {
      const JournalStateMachine* first = nullptr;
      for (Node& node : nodes) {
        if (node.process == nullptr) {
          continue;
        }
        const JournalStateMachine* state_machine = node.process->state_machines[group - 1].get();
        if (first == nullptr) {
          first = state_machine;
        } else if (state_machine->applied() != first->applied() || state_machine->journal != first->journal) {
          return false;
        }
      }
    }
    return true;
  }

  Options options;
  std::uint64_t incarnations = 0;
  std::uint64_t last_request_id = 0;
  /// Called with a node whose host is about to start.
  std::function<void(std::uint64_t)> before_start;
};

inline Status Cluster::start(std::uint64_t index) {
  Node& node = nodes[index - 1];
  ++incarnations;
  node.process = std::make_unique<Process>(network, index, node.disk, index * 977 + incarnations);
  Process& process = *node.process;
  process.records = std::make_unique<env::MemoryRecordStore>(node.records, process.loop, process.loop, process.entropy);
  HostConfig config;
  config.mesh.cluster = ClusterId(9);
  config.mesh.self = NodeId(index);
  config.mesh.instance.incarnation = Incarnation(++node.incarnation);
  config.mesh.listen_addresses = {process.network.address()};
  for (std::uint64_t i = 1; i <= nodes.size(); ++i) {
    if (i != index) {
      config.mesh.peers.push_back({NodeId(i), "n" + std::to_string(i) + ":1"});
    }
  }
  config.log = options.log;
  config.engine_flush_interval = options.flush_interval;
  config.log_tail_entries = options.tail_entries;
  config.log_catch_up_entries = options.catch_up_entries;
  config.log_retention = options.log_retention;
  config.snapshots = options.snapshots;
  config.records_quarantined = options.records_quarantined;
  config.scrub_interval = options.scrub_interval;
  config.snapshot_bytes_per_second = options.snapshot_bytes_per_second;
  if (options.configure) {
    options.configure(config);
  }
  const Environment environment{
      process.loop,    process.loop,     process.entropy, process.files,
      process.network, *process.records, traces,          options.has_compressor ? &process.compressor : nullptr};
  Result<std::unique_ptr<Host>> host = Host::open(config, environment, process);
  QUORATE_TRY(host);
  process.host = std::move(*host);
  for (std::uint64_t group = 1; group <= options.groups; ++group) {
    QUORATE_TRY(add_group(index, group));
  }
  if (before_start) {
    before_start(index);
  }
  return process.host->start();
}

inline Status Cluster::add_group(std::uint64_t index, std::uint64_t group) {
  Process& process = *nodes[index - 1].process;
  GroupConfig config{id_of(group), options.factory, options.core};
  config.core.self = NodeId(index);
  for (std::uint64_t i = 1; i <= nodes.size(); ++i) {
    config.core.initial_membership.voters.emplace_back(i);
  }
  const auto store = [group](auto& parts, auto part) {
    parts.resize(std::max<std::size_t>(parts.size(), group));
    parts[group - 1] = std::move(part);
  };
  if (!options.factory.keeps_log()) {
    auto cells = std::make_unique<DecidedCells>();
    QUORATE_TRY(process.host->add_cells(config, *cells, *cells));
    store(process.cells, std::move(cells));
    return {};
  }
  auto state_machine = std::make_unique<JournalStateMachine>(id_of(group), *process.records);
  auto service = std::make_unique<CountingService>();
  QUORATE_TRY(process.host->add_group(config, *state_machine, *service));
  store(process.state_machines, std::move(state_machine));
  store(process.services, std::move(service));
  return {};
}

inline void Cluster::kill(std::uint64_t index) {
  Node& node = nodes[index - 1];
  node.process->loop.crash();
  node.process->host.reset();
  node.process.reset();
  node.paused_for = node.paused_for.transform([](Duration) { return Duration(); });
  node.disk_done.reset();
  std::mt19937_64 random(incarnations);
  node.records.crash(options.keeps_unflushed ? random() % (node.records.unflushed() + 1) : 0);
}

}  // namespace quorate::group
