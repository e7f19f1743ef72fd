#pragma once
// Objects that the replicas of a node share, and the events that they report to their host.
//
// Invariants:
// 1. Nothing in this file lets a replica reach another replica of this node.
// 2. `mesh` is null until the host has started; every sender checks it.
// Owned by the host, which outlives its replicas; on the node's loop.

#include <set>
#include <string>
#include <vector>

#include "base/result.h"
#include "base/trace.h"
#include "base/version.h"
#include "consensus/contract/effect.h"
#include "consensus/contract/input.h"
#include "env/clock.h"
#include "env/compressor.h"
#include "env/entropy.h"
#include "env/loop.h"
#include "env/record_store.h"
#include "group/retention/backup_holds.h"
#include "net/peer/mesh.h"
#include "wal/log.h"

namespace quorate::group {

class ConditionMonitor;
class EngineWriter;
class HeadroomMeter;
class ReplicaImpl;
class ApplyTimeBudget;
class SnapshotSlots;
class TransferPacer;
struct QuorumRecovery;

/// The interface through which replicas notify and query their host.
class ReplicaOwner {
 public:
  virtual ~ReplicaOwner() = default;
  /// Called when the replica has applied entries whose records are not yet written to the storage engine.
  virtual void on_applied(ReplicaImpl& replica) = 0;
  /// Called when the group's configuration changes, before the group's own GroupEvents are notified.
  virtual void on_configuration_changed(GroupId group, const consensus::ConfigurationChanged& change) = 0;
  [[nodiscard]] virtual std::vector<consensus::MemberUrls> member_urls() const = 0;
  /// These two handle a snapshot sent to a replica that is waiting for other nodes to repair its damaged log entries.
  /// See the PayloadRepair methods of the same names.
  [[nodiscard]] virtual bool on_snapshot_offered(GroupId group, EntryId id) = 0;
  [[nodiscard]] virtual bool replace_payloads(GroupId group, const consensus::SnapshotReceived& snapshot,
                                              Buffer base) = 0;
  /// Reports a fatal error: every replica must stop.
  virtual void on_fatal(const Error& reason) = 0;
  /// True while the log or the engine cannot keep up, so that a proposal of `bytes` must be refused.
  [[nodiscard]] virtual bool has_backpressure(std::uint64_t bytes) const = 0;
  [[nodiscard]] virtual LogUsage log_usage() const = 0;
  /// For how long `node`, which has no link, has been disconnected.
  [[nodiscard]] virtual Duration absence_of(NodeId node) const = 0;
  /// See LogReader::hold_log().
  virtual void hold_log(GroupId /*group*/, const BackupProgress& /*progress*/) {}
  /// The holds of the group's backups. Drops those that have expired.
  [[nodiscard]] virtual std::vector<LogHold> poll_backup_holds(GroupId /*group*/) { return {}; }
  /// The memory of all state machines of the node.
  [[nodiscard]] virtual std::uint64_t data_memory_bytes() const { return 0; }
  /// Called when `peer` has another history. It closes the link, so no core may be running.
  virtual void on_fork(NodeId /*peer*/, const peer::Divergence& /*fork*/) {}
  /// See Host::quarantine().
  virtual void quarantine(peer::Divergence /*divergence*/) {}
  /// Stops all replicas permanently, without reporting an error.
  virtual void stop_replicas() {}
  /// See Replica::note_chosen_leader().
  virtual void on_leader_chosen(GroupId /*group*/, NodeId /*node*/) {}
};

/// The buffers in which an outbox builds a message. Empty between messages.
struct MessageBuffers {
  std::vector<wal::LogEntry> entries;
  std::vector<Buffer> parts;
  std::string head;
};

/// The inputs for the checks of lineage/README.md.
struct HistoryContext {
  bool is_checked = false;    ///< peer::MeshConfig::checks_history
  Incarnation incarnation{};  ///< see peer::DiskState::incarnation_of()
  Duration heartbeat_interval{};
  Duration election_timeout{};
  bool is_listening = false;  ///< the node has restarted, and has not tried all of its peers yet
  bool is_quarantined = false;
  bool is_rolled_back = false;      ///< a prover has shown that, and the repair has not finished
  std::set<NodeId> late_provers{};  ///< see LogSummary::has_served_unaware
};

struct HostContext {
  env::Clock& clock;
  env::Loop& loop;
  env::Entropy& entropy;
  TraceSink& traces;
  wal::Log& log;
  env::RecordStore& records;
  HeadroomMeter& meter;
  TransferPacer& pacer;
  ReplicaOwner& owner;
  env::Compressor* compressor = nullptr;  ///< see Environment
  Version version = kNewestVersion;       ///< the version that this node runs
  Version cluster_version = kOldestVersion;
  /// The cluster version in this node's data. It is lower while the node catches up from data of an earlier release.
  Version stored_version = 0;
  peer::Mesh* mesh = nullptr;
  std::size_t proposed_bytes = 0;          ///< total size of all replicas' proposals that are not applied yet
  std::uint64_t postponed_appliers = 0;    ///< number of appliers that continue in the next loop iteration
  std::vector<wal::LogOp> log_ops;         ///< scratch space that all replicas share; empty between writes
  MessageBuffers message;                  ///< scratch space that all replicas share; empty between messages
  EngineWriter* engine = nullptr;          ///< lets several replicas share one flush of the storage engine
  ConditionMonitor* conditions = nullptr;  ///< null only in tests of a single replica

  HistoryContext history{};
  const QuorumRecovery* quorum_recovery = nullptr;  ///< null unless one has set the cluster id
  bool may_be_lost = false;                         ///< no replica campaigns; see lost_node_guard.h

  // Shared by the ranges (range_groups.h).
  std::vector<std::vector<consensus::Effect>> spare_effects;  ///< pool of empty vectors, each lent for one core step
  ApplyTimeBudget* slices = nullptr;
  SnapshotSlots* sending_slots = nullptr;
  SnapshotSlots* receiving_slots = nullptr;
  std::uint64_t snapshot_sessions = 0;  ///< node-wide counter, so that a re-added group never reuses a session number

  [[nodiscard]] bool is_linked(NodeId node) const { return mesh != nullptr && mesh->up_since(node); }
};

}  // namespace quorate::group
