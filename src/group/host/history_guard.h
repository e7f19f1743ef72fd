#pragma once
// Repairs a node whose disk was rolled back, and quarantines one whose history has forked. It turns the events of links
// and replicas into inputs of a HistoryState, and carries out the transitions. ../lineage/README.md has the diagram.
//
// Invariants:
// 1. A rollback is durable before the link to its prover comes up. Until it is repaired, every replica without a
//    leader recovers from it, including those that are added later.
//    A replica whose last write is damaged recovers in the same way.
// 2. Nodes with different histories have no link. Each stores the fork until one of them is quarantined, or
//    they have a link again and do not find it any more.
// 3. A quarantined node has no link, and runs no replica.
// Owned by the host, on the node's loop.

#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <vector>

#include "env/timer.h"
#include "group/host/host.h"
#include "group/host/hosted_groups.h"
#include "group/lineage/history_state.h"

namespace quorate::group {

class HistoryGuard {
 public:
  /// Records a start in `disk`, and whether the log has lost frames. If an earlier start found lost frames and did not
  /// finish the repair, sets `recovery.lost_frames`. Blocking.
  [[nodiscard]] static Status record_start(const HostConfig& config, const wal::Log& log, wal::Recovery& recovery,
                                           peer::KnownIncarnations& disk);

  /// `is_complete` returns true if the node runs all of its groups, and none of them is damaged.
  HistoryGuard(const HostConfig& config, HostContext& node, const HostedGroups& groups, peer::KnownIncarnations& disk,
               HostEvents& events, std::function<bool()> is_complete);

  /// Call it before the links start. Blocking.
  [[nodiscard]] Status start();
  [[nodiscard]] HistoryStage stage() const { return stage_of(state_); }
  [[nodiscard]] bool is_quarantined() const { return stage() == HistoryStage::quarantined; }
  [[nodiscard]] HistoryStatus status() const;

  void on_replica_added(CoreDriver& replica);
  void on_log_written();
  /// See peer::MeshEvents.
  void on_rolled_back(NodeId prover, const peer::SeenStart& seen);
  [[nodiscard]] std::optional<peer::Refusal> on_unknown_prover(NodeId prover);
  void on_quorum_claim(NodeId peer, peer::QuorumClaim claim);
  [[nodiscard]] std::optional<peer::QuorumClaim> quorum_claim_for(NodeId peer) const;
  void on_refused_by(NodeId peer, const peer::Refusal& refusal);
  void on_peer_up(NodeId peer);
  /// Called when a replica has found that `peer` has another history.
  void on_fork(NodeId peer, const peer::Divergence& fork);
  /// Records the quarantine and closes the links. The host must have stopped its replicas.
  void quarantine(const peer::Divergence& divergence);
  /// Called when the write of save_and_restart() is durable.
  void on_saved() { events_.on_history_event(HistoryEvent::must_restart, NodeId()); }

 private:
  /// A peer that has forked, or is quarantined.
  struct DivergedPeer {
    peer::Refusal refusal;
    /// Set if the peer was added to the cluster in the time that this disk has lost: when it last connected.
    std::optional<Instant> unknown_at{};
  };

  /// The only function that changes `state_`. The caller saves the disk's state.
  void handle(const HistoryInput& input);
  [[nodiscard]] std::vector<NodeId> provers() const { return reasons_of(state_).provers; }
  [[nodiscard]] bool has_provers() const { return !provers().empty(); }
  [[nodiscard]] bool knows_leader_of_first_group() const;
  [[nodiscard]] bool is_member(NodeId node) const;
  /// True if the link to `node` has been up for long enough for the replicas to have compared their logs.
  [[nodiscard]] bool has_settled_link(NodeId node) const;
  void save_and_restart() { disk_.save(config_.self); }
  void add_prover(NodeId prover, const peer::SeenStart& seen);
  void withdraw_prover(NodeId prover);
  void on_tick(std::uint64_t);
  [[nodiscard]] bool awaits_prover(const ReplicaImpl& replica) const;
  /// Returns true if no replica recovers from a rollback any more.
  [[nodiscard]] bool continue_recoveries();
  void check_repair();
  /// Returns the refusal that is kept for `node`.
  peer::Refusal note_diverged(NodeId node, const peer::Refusal& refusal);
  void forget_resolved_forks();
  void save_forks();
  void on_save_timer(std::uint64_t);

  const peer::MeshConfig& config_;
  const bool is_forced_;
  HostContext& node_;
  const HostedGroups& groups_;
  peer::KnownIncarnations& disk_;
  peer::DiskState& stored_;  ///< has a copy of `state_`
  HostEvents& events_;
  const std::function<bool()> is_complete_;
  HistoryState state_;
  std::map<NodeId, DivergedPeer> diverged_;
  std::optional<peer::Divergence> outvoted_at_;  ///< the next tick quarantines the node
  env::Timer tick_timer_{node_.loop, Callback<>::to<&HistoryGuard::on_tick>(this)};
  env::Timer save_timer_{node_.loop, Callback<>::to<&HistoryGuard::on_save_timer>(this)};
};

}  // namespace quorate::group
