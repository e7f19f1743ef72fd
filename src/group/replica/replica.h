#pragma once
// One replica of one group: the runtime that drives a core, its executor and its state machine.
//
// Invariants:
// 1. All proposals of a loop iteration reach the core as one batch, all reads as one Read.
// 2. Only committed entries are applied: in order, once each.
// 3. A read is served only after the entry at its index was applied.
// Owned by the host, on the node's loop.

#include <cstdint>
#include <optional>
#include <utility>

#include "base/bytes.h"
#include "base/ids.h"
#include "base/time.h"
#include "base/version.h"
#include "consensus/contract/core.h"
#include "env/pacing.h"
#include "group/conditions/resource_table.h"
#include "group/replica/record_pins.h"
#include "group/state_machine/state_view.h"

namespace quorate::group {

class Replica {
 public:
  virtual ~Replica() = default;

  /// Proposes a command at the end of this loop iteration. Either the state machine applies it (the command's bytes
  /// contain the request id), or GroupEvents::on_dropped is called. `origin` is the node whose client waits for the
  /// result, or none if that is this node. If the role or term changes before the iteration ends, nothing is appended.
  /// Returns false, and proposes nothing, if too much is uncommitted; try again later.
  [[nodiscard]] virtual bool propose(RequestId request_id, Buffer command, NodeId origin) = 0;

  /// True while a proposal or membership change of this replica is neither applied nor dropped.
  [[nodiscard]] virtual bool has_pending_proposals() const { return false; }

  /// Requests a linearizable read; on_read_ready or on_dropped follows. Reads of one loop iteration share a quorum
  /// round.
  virtual void read(RequestId request_id) = 0;

  /// Reports that a client is reading this replica's local state without a read index. For the next minute or two, and
  /// for as long as GroupEvents::has_local_readers() is true, the leader then does not delay entries or commit
  /// notifications to this replica.
  virtual void note_local_read() {}

  /// Transfers leadership to `to` or, if that is none, to the reachable member with the longest log. Does nothing if
  /// `to` cannot write its log, or reaches too few voters for a configured phase-1 quorum.
  virtual void transfer_leadership(NodeId to) = 0;
  /// Notes that an operator wants `node` to lead. Once it does, it does not give way to a preferred or nearer member.
  virtual void note_chosen_leader(NodeId /*node*/) {}

  /// True if the storage cannot take a write of `bytes` now. propose() checks only the size of the command itself.
  [[nodiscard]] virtual bool must_delay(std::uint64_t /*bytes*/) const { return false; }
  /// True if some node is short of disk space, inodes or memory. A service must then ask admit_write() before each
  /// write that needs space.
  [[nodiscard]] virtual bool has_pressure() const { return false; }
  /// Judges a client's write of about `bytes`, and charges it to a ration. The error says why it must be refused.
  [[nodiscard]] virtual Admitted admit_write(WriteKind /*kind*/, std::uint64_t /*bytes*/) { return {}; }
  /// About the least free disk space among this node and its peers.
  [[nodiscard]] virtual std::uint64_t min_free_disk_bytes() const { return UINT64_MAX; }
  /// For pacing the service's background work.
  [[nodiscard]] virtual env::Headroom headroom() { return {}; }

  /// Leader only: requests a membership change at the end of this loop iteration. A change of several voters goes
  /// through a joint configuration. `member_urls`: the URLs of all members of `target`, or empty. The result is
  /// GroupEvents::on_configuration_changed or on_reconfiguration_refused. GroupEvents::on_dropped is called with
  /// `never` instead if another entry was committed at the change's index.
  virtual void reconfigure(RequestId request_id, consensus::Membership target,
                           std::vector<consensus::MemberUrls> member_urls) = 0;

  /// Sends bytes to the same group's service on another node. False if not sent.
  virtual bool send_service_message(NodeId to, Buffer message) = 0;
  /// The same for a small message that may overtake the others (peer::Mesh::send_urgent()).
  virtual bool send_urgent_service_message(NodeId to, Buffer message) {
    return send_service_message(to, std::move(message));
  }

  /// Gives `to` a view of the group's records for a backup. This happens in a later loop iteration, when the engine has
  /// everything that is applied now. Needs no leader. `to` is not called if the replica stops first.
  virtual void pin_records(Callback<PinnedRecords> to) = 0;
  /// See StateMachine::is_comparable().
  [[nodiscard]] virtual bool is_comparable() const { return false; }
  /// Fills in `view` when this replica has reached its index.
  virtual void open_view(const std::shared_ptr<StateView>& view) { view->advance(StateView::Stage::lost); }

  /// Persists the commit index `index` in the log. This replica must already have applied that index. The record
  /// precedes everything that is appended later. After a restart the replica immediately applies entries up to `index`,
  /// without a leader. If damage has truncated the log, it applies the entries that remain. Until the storage engine
  /// has made the state at `index` durable, the replica is neither replaced by a snapshot nor removed.
  virtual void persist_commit(LogIndex /*index*/) {}

  [[nodiscard]] virtual consensus::CoreStatus status() const = 0;
  /// On the leader, the replication progress of every other member; otherwise empty. See consensus::Core::progress().
  [[nodiscard]] virtual std::vector<consensus::MemberProgress> progress() const = 0;
  /// The peer URLs of the cluster's nodes.
  [[nodiscard]] virtual std::vector<consensus::MemberUrls> member_urls() const = 0;
  /// When the link to `node` came up; nullopt if the link is down. Only a hint.
  [[nodiscard]] virtual std::optional<Instant> linked_since(NodeId node) const = 0;
  /// When this replica began to receive the current snapshot; nullopt if there is no transfer. Until it has the whole
  /// snapshot, it applies no committed entry.
  [[nodiscard]] virtual std::optional<Instant> receives_snapshot_since() const { return std::nullopt; }
  /// The feature version that this node runs as.
  [[nodiscard]] virtual Version version() const { return kNewestVersion; }
  /// The cluster's version as this node knows it, the same for all its groups. Features of later versions must not be
  /// used yet.
  [[nodiscard]] virtual Version cluster_version() const { return kOldestVersion; }
  /// Sets cluster_version(). Called by the service of the first group, whose state machine stores that version.
  virtual void set_cluster_version(Version /*version*/) {}
  /// True if the node is quarantined, or this replica recovers from a rollback. Even stale reads must then be refused.
  [[nodiscard]] virtual bool has_untrusted_state() const { return false; }
  /// The last index known to be committed; never below applied().
  [[nodiscard]] virtual LogIndex committed() const = 0;
  /// The last index that the state machine has applied.
  [[nodiscard]] virtual LogIndex applied() const = 0;
  [[nodiscard]] virtual NodeId self() const = 0;
};

}  // namespace quorate::group
