#pragma once
// One simulated node: the server's real components (host, log, connections, replicas, stores, services) in a
// simulated environment, and the data directory that survives its incarnations.
//
// An impostor is an incarnation with the node's id but another directory: an empty one (F-D11) or an old copy (F-D12).
// The invariants do not observe an impostor, and the run counts the node as down while it runs.
//
// Invariants:
//   1. There is at most one incarnation at a time, impostors included. Each one has a greater number than the one
//      before.
//   2. An incarnation that stopped itself (log or engine failed) stays dead until it is restarted.
// Owned by the cluster.

#include <cstdint>
#include <memory>
#include <string>
#include <vector>

#include "env/memory/record_store.h"
#include "env/memory/records.h"
#include "etcd/files/backup/importer.h"
#include "etcd/service/kv_service.h"
#include "etcd/store/store.h"
#include "group/host/host.h"
#include "register/service/register_service.h"
#include "register/store/register.h"
#include "service/replicated_service.h"
#include "testing/sim/backup_reader.h"
#include "testing/sim/node_mix.h"
#include "testing/sim/node_settings.h"
#include "testing/world/disk.h"
#include "testing/world/event_queue.h"
#include "testing/world/network.h"
#include "testing/world/node_directory.h"
#include "testing/world/node_env.h"
#include "testing/world/observed_core.h"

namespace quorate::sim {

/// Observes every replica, and the effects of every command, before the service is notified. Used by invariants that
/// compare nodes.
class ReplicaObserver : public CoreObserver {
 public:
  virtual void on_events(std::uint32_t node, GroupId group, std::int64_t revision,
                         std::span<const etcd::store::Event> events) = 0;
  /// A snapshot replaced the state of a replica.
  virtual void on_replaced(std::uint32_t node, GroupId group, std::int64_t revision) = 0;
  virtual void on_role(std::uint32_t node, GroupId group, const consensus::RoleChanged& change) = 0;
  virtual void on_node_stopped(std::uint32_t node, const Error& reason) = 0;
};

/// The membership at the start of every run: all nodes are voters.
[[nodiscard]] consensus::Membership all_voters(const NodeSettings& settings);

class Node {
 public:
  Node(std::uint32_t index, const NodeSettings& settings, NodeMix& mix, EventQueue& queue, Network& network,
       Random random, TraceSink& traces, ReplicaObserver& observer);
  ~Node();
  Node(const Node&) = delete;
  Node& operator=(const Node&) = delete;

  /// Starts an incarnation. The error is the one that an operator would see.
  [[nodiscard]] Status start();
  /// Kills the process, as with kill -9. The page cache survives.
  void crash();
  /// Power loss: only synced bytes are guaranteed to survive.
  void lose_power();

  /// Restores the node from a backup, with all nodes as voters. Must be called before the first incarnation.
  [[nodiscard]] Result<etcd::backup::ImportStats> restore(std::string_view file);
  /// Takes a backup of a group from this incarnation. `done` is not called if the incarnation ends first.
  void take_backup(GroupId group, BackupReader::Done done);
  /// Moves the unreadable records of a stopped node aside, as the real server does. The node is told so at every
  /// later start, until remove_quarantined_records().
  void quarantine_records();
  void remove_quarantined_records() { directory_.records_quarantined = false; }

  /// copy_directory() returns a copy of a stopped node's data directory, and new_directory() returns an empty one.
  [[nodiscard]] NodeDirectory copy_directory() { return directory_.copy(queue_, random_.split("copy")); }
  [[nodiscard]] NodeDirectory new_directory() { return {queue_, random_.split("new directory")}; }
  /// Starts an impostor: runs the stopped node on `directory` instead of its own, until end_impostor(). An unreadable
  /// directory counts as an empty one.
  void begin_impostor(NodeDirectory directory);
  void end_impostor();

  /// The most recently started process instance, as it identifies itself to its peers.
  [[nodiscard]] const peer::ProcessInstance& last_instance() const { return last_instance_; }
  [[nodiscard]] bool has_impostor() const { return impostor_ != nullptr; }

  [[nodiscard]] bool is_alive() const { return process_ != nullptr && impostor_ == nullptr; }
  /// True if `incarnation` is the running process, which may be an impostor. Events of other incarnations are skipped.
  [[nodiscard]] bool is_current_incarnation(std::uint32_t incarnation) const {
    return process_ != nullptr && incarnations_ == incarnation;
  }
  [[nodiscard]] std::uint32_t index() const { return index_; }
  [[nodiscard]] bool has_log() const { return settings_.factory.keeps_log(); }
  /// True if the groups have key-value stores.
  [[nodiscard]] bool has_stores() const { return has_log() && !settings_.make_service; }
  [[nodiscard]] NodeId id() const { return NodeId(index_); }
  [[nodiscard]] Owner owner() const { return {index_, incarnations_}; }
  [[nodiscard]] etcd::KvService& service(GroupId group);
  [[nodiscard]] etcd::store::Store& store(GroupId group);
  /// The group's service in runs with NodeSettings::make_service, where service() and store() are not available.
  [[nodiscard]] service::ReplicatedService& replicated_service(GroupId group);
  /// The group's register service. Only for protocols without a log.
  [[nodiscard]] write_once::RegisterService& register_service(GroupId group);
  [[nodiscard]] const write_once::Register& keys(GroupId group);
  [[nodiscard]] group::Host& host();
  [[nodiscard]] Disk& disk() { return *directory_.disk; }
  [[nodiscard]] env::Loop& loop();
  [[nodiscard]] Instant now() const;

  ClockBehaviour clock;
  env::MemoryStoreBehaviour engine;  ///< the record store's behaviour, for incarnations that start from now on

 private:
  struct Process;
  [[nodiscard]] Status begin_process(NodeDirectory& directory, ReplicaObserver& observer);
  void end_process();
  /// Adds the state machine and the service of one group to the host.
  [[nodiscard]] Status add_group(GroupId group);
  [[nodiscard]] Status add_service(GroupId group);
  [[nodiscard]] Status add_register(GroupId group);
  [[nodiscard]] group::GroupConfig group_config(GroupId group);

  std::uint32_t index_;
  const NodeSettings& settings_;
  NodeMix& mix_;
  EventQueue& queue_;
  Network& network_;
  Random random_;
  TraceSink& traces_;
  ReplicaObserver& observer_;
  NodeDirectory directory_;
  /// The disk for the etcd store's saved key indexes. It survives when the data directory or the records are replaced,
  /// to test index files that do not match the records.
  Disk index_disk_;
  /// The wrong (empty or outdated) data directory that the node is running on; null if it uses its own.
  std::unique_ptr<NodeDirectory> impostor_;
  std::uint32_t incarnations_ = 0;  ///< incremented at every start and end, including those of impostors
  peer::ProcessInstance last_instance_;
  NodeSettings own_settings_;  ///< the settings of the last started incarnation
  std::unique_ptr<Process> process_;
};

}  // namespace quorate::sim
