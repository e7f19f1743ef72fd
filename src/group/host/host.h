#pragma once
// The host of a node's groups: one log, one mesh, one record store, many replicas.
//
// Invariants:
// 1. No replica knows the host's other replicas.
// 2. Each group's log is discarded only up to the index that is durable in the engine. A tail of older entries is kept
//    for members that lack them.
// 3. If the log or the engine fails, every replica stops. Nothing more is acknowledged, and `on_stopped` says why.
// Recovery order: log, known incarnations, engine, then per group the state machine and the core, replay, and finally
// the links.
// Owned by `server` or `sim`, on the node's loop.

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/ids.h"
#include "base/result.h"
#include "base/trace.h"
#include "consensus/contract/core.h"
#include "env/clock.h"
#include "env/compressor.h"
#include "env/entropy.h"
#include "env/files.h"
#include "env/loop.h"
#include "env/record_store.h"
#include "env/transport.h"
#include "group/conditions/node_condition.h"
#include "group/group_events.h"
#include "group/host/member_url_table.h"
#include "group/host_config.h"
#include "group/replica/cell_replica.h"
#include "group/replica/put_latency_stages.h"
#include "group/replica/replica.h"
#include "group/state_machine/cell_state_machine.h"
#include "group/state_machine/state_machine.h"
#include "net/peer/mesh.h"
#include "wal/log.h"

namespace quorate::group {

class ConditionMonitor;

/// The external dependencies of a host. They outlive the host.
struct Environment {
  env::Clock& clock;
  env::Loop& loop;
  env::Entropy& entropy;
  env::FileSystem& files;
  env::Transport& transport;
  env::RecordStore& records;
  TraceSink& traces;
  env::Compressor* compressor = nullptr;  ///< null: the snapshots from and to this node travel uncompressed
};

/// One group that this node takes part in.
struct GroupConfig {
  GroupId group;
  consensus::CoreFactory factory;
  consensus::CoreConfig core;
  /// Set if this group's initial records were written by an entry of another group (its parent). The records are at
  /// index 1, in the first generation, and have this membership. If the log has no data for the group, or only an
  /// uninitialized replica's state, the log begins as if after a snapshot at index 1, keeping term and vote. If the log
  /// has more, it is used as it is.
  std::optional<consensus::Membership> bootstrap_membership{};
  /// Identifies those records in the group's lineage, if it is known. All replicas with equal records must agree on it.
  std::optional<std::uint32_t> bootstrap_checksum{};
  /// If true, the caller guarantees that the group is new here: if disk damage has destroyed frames of the shared log,
  /// none of them was this group's. Otherwise a group with no data in a damaged log is assumed to have lost its data.
  bool is_new = false;
  /// Decides what happens if entries are missing between the group's stored state and the start of its log. If true,
  /// the replica starts uninitialized, with Loss::tail. If false, the group is refused. An uninitialized replica has an
  /// empty core.initial_membership. It votes, never campaigns, and gets a snapshot.
  bool may_be_uninitialized = false;
  /// If true, a node that leaves this group may stay in the cluster. It keeps its link unless another group drops it
  /// too.
  bool may_omit_members = false;
};

/// See history_guard.h.
struct HistoryStatus {
  std::vector<NodeId> provers{};  ///< the peers that have proved a rollback of this disk, until it is repaired
  std::optional<peer::Divergence> quarantine{};
  /// The peers that have forked or are quarantined.
  std::vector<std::pair<NodeId, peer::Refusal>> diverged_peers{};
  bool is_rejoining = false;  ///< an operator has ended a quarantine, and the node does not have all data again
};

enum class HistoryEvent : std::uint8_t {
  rolled_back,
  repaired,
  /// The replicas have stopped, and the node must be opened again. It is quarantined, or needs another incarnation.
  must_restart,
};

/// The events that a host reports to its node. on_stopped() is called when the node must stop; the error says what
/// failed, what it means and what to do. The host is still running during that call, so destroy it later.
class HostEvents {
 public:
  virtual ~HostEvents() = default;
  virtual void on_stopped(const Error& reason) = 0;
  virtual void on_peer_rejected(NodeId node, std::string_view reason) = 0;
  /// See peer::MeshEvents::on_refusal().
  virtual void on_refusal(NodeId /*node*/, const peer::Refusal& /*refusal*/, bool /*is_ours*/) {}
  /// `prover` is set only for HistoryEvent::rolled_back.
  virtual void on_history_event(HistoryEvent /*event*/, NodeId /*prover*/) {}
  /// False while the node may still add a group that it had before its log lost data.
  [[nodiscard]] virtual bool has_all_groups() const { return true; }
  /// True for a replica that is only kept for its data. It has no group to recover from, so no repair waits for it.
  [[nodiscard]] virtual bool is_set_aside(GroupId /*group*/) const { return false; }
  virtual void on_link_event(NodeId /*node*/, peer::LinkEvent /*event*/) {}
  /// Called once per election timeout. The host adds the result to its gossip.
  [[nodiscard]] virtual ProgressReport report_progress() { return {}; }
  /// Called when the host begins to transfer a group's leadership on its own.
  virtual void on_leader_moved(GroupId /*group*/, NodeId /*to*/, std::string_view /*reason*/) {}
  /// Called when this node has been removed from the cluster. It may keep running, but the members ignore it.
  virtual void on_removed(std::string_view reason) = 0;
  /// Called when a node without data asks to be added with these peer URLs, or asks for the URLs listed under this
  /// name.
  virtual JoinResponse on_join_request(std::string_view /*urls_or_name*/) { return {}; }
  /// The names of all members, for checking peer certificates. See peer::MeshEvents::member_names().
  [[nodiscard]] virtual std::vector<peer::MemberNames> member_names() { return {}; }
};

class Host {
 public:
  /// Blocking: recovers the log. add_group() recovers each group, and start() starts the links.
  [[nodiscard]] static Result<std::unique_ptr<Host>> open(HostConfig config, Environment environment,
                                                          HostEvents& events);
  virtual ~Host() = default;
  /// The incarnation that a host would use if it were opened now. Blocking.
  [[nodiscard]] static Incarnation incarnation_for(const HostConfig& config, env::FileSystem& files);
  /// Prepares a quarantined directory, whose log and records the caller has removed, for a repair by the other members.
  /// No host may have it open. Blocking.
  [[nodiscard]] static Status end_quarantine(env::FileSystem& files);

  /// Adds a group with its state machine (already constructed over environment.records) and its service. Both must stay
  /// alive until the host is destroyed or the group's removal has finished. Blocking: recovers the group. If the node
  /// is already running, the replica starts in the next loop iteration, so that its service can be attached first.
  /// ErrorCode::busy: the group is still being removed.
  [[nodiscard]] virtual Status add_group(GroupConfig config, StateMachine& state_machine, GroupEvents& events) = 0;
  /// Like add_group(), for a protocol without a log.
  [[nodiscard]] virtual Status add_cells(GroupConfig config, CellStateMachine& state_machine, CellEvents& events) = 0;
  /// Stops this node's replica of a group, and deletes its data from the log and the record store. Other members are
  /// not consulted: they treat this node as failed until they remove it from the membership. Do not reuse the id:
  /// the new replica would not know the old one's votes and acknowledgements, and late messages would reach it.
  /// Requests in progress are dropped. The service must not start new reads of the record store. `removed` is called
  /// when everything is deleted, durably; then state machine and service may be destroyed. After a crash before that,
  /// the next start finds the group either intact or removed.
  [[nodiscard]] virtual Status remove_group(GroupId group, Callback<> removed) = 0;
  /// Like remove_group(), but leaves a tombstone with the term, the vote and the last entry's id. So the group may be
  /// added again: it then starts uninitialized, with Loss::tail.
  [[nodiscard]] virtual Status retire_group(GroupId group, Callback<> removed) = 0;
  /// The groups that have a tombstone, in ascending order. absent_groups() does not list them. remove_group() deletes a
  /// tombstone.
  [[nodiscard]] virtual std::vector<GroupId> retired_groups() const = 0;
  /// See Replica::cluster_version().
  [[nodiscard]] virtual Version known_cluster_version() const = 0;
  /// The groups that have a replica here, ascending.
  [[nodiscard]] virtual std::vector<GroupId> groups() const = 0;
  [[nodiscard]] virtual bool has_group(GroupId group) const = 0;
  /// The groups that have data in the log but have not been added. The log keeps their data, and therefore old
  /// segments, until they are added or removed. Until then, any log damage is reported again at every start.
  [[nodiscard]] virtual std::vector<GroupId> absent_groups() const = 0;
  /// Passes in the member URLs that the state machine has stored; empty URLs mean that the member was removed. Called
  /// before start(), and after a snapshot has installed a newer state. URLs in the log are newer and take precedence.
  virtual void learn_member_urls(std::span<const consensus::MemberUrls> member_urls) = 0;
  /// The URLs of the members and of other nodes that were connected, ordered by node.
  [[nodiscard]] virtual std::vector<consensus::MemberUrls> member_urls() const = 0;
  /// True if this node has ever accepted a link from `member`. If so, it refuses any other data directory that claims
  /// the same member id.
  [[nodiscard]] virtual bool has_known_incarnation(NodeId member) const = 0;
  /// Joins the cluster: listens, connects, starts the cores.
  [[nodiscard]] virtual Status start() = 0;

  /// Stops all replicas and closes all links, also for later starts, because this node's data differs from that of a
  /// majority. The data is kept. HistoryEvent::must_restart follows.
  virtual void quarantine(peer::Divergence divergence) = 0;
  [[nodiscard]] virtual HistoryStatus history() const = 0;

  /// The replica of a group that add_group() or add_cells() has added.
  [[nodiscard]] virtual Replica& replica(GroupId group) = 0;
  [[nodiscard]] virtual CellReplica& cells(GroupId group) = 0;
  /// The status of a replica of either kind, with or without a log.
  [[nodiscard]] virtual consensus::CoreStatus status(GroupId group) const = 0;
  [[nodiscard]] virtual const PutLatencyStages& put_stages(GroupId group) const = 0;
  [[nodiscard]] virtual std::vector<peer::LinkStatus> links() const = 0;
  /// The conditions of this node and its peers.
  [[nodiscard]] virtual const ConditionMonitor& conditions() const = 0;
  /// Lowers HostConfig::max_data_memory_bytes by `bytes`, which others use, until the next call.
  virtual void lend_data_memory(std::uint64_t bytes) = 0;
  /// Removes deleted data from the files of the storage engine and of the log (defragmenter.h). The log is left alone
  /// while its disk is short of space, because it needs new files.
  virtual void defragment(std::function<void(const Status&)> done) = 0;
  [[nodiscard]] virtual const wal::LogStats& log_stats() const = 0;
  /// The latencies of the storage engine's flushes.
  [[nodiscard]] virtual const Histogram& flush_times() const = 0;
  [[nodiscard]] virtual const wal::Recovery& recovery() const = 0;
  /// True if damaged records are the reason why add_group() failed or this host stopped.
  [[nodiscard]] virtual bool found_damaged_records() const = 0;
  /// The number of groups whose local replica lost data to disk damage and is waiting for other members to resend it.
  [[nodiscard]] virtual std::size_t groups_in_repair() const = 0;
};

}  // namespace quorate::group
