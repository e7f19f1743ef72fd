#pragma once
// Decides what a node does when its disk was rolled back, or its history has forked (../lineage/README.md).
//
//             a peer proves a rollback
//   sound  ------------------------------>  rolled back
//     |    <------------------------------      |         all replicas are repaired, or all provers have forked
//     +------------> quarantined <--------------+         a quorum has another history; only an operator ends this
//
// Invariants:
// 1. A rollback is durable before the link to its prover comes up. Until it is repaired, every replica without a
//    leader recovers from it, including those that are added later.
// 2. Nodes with different histories have no link.
// 3. A quarantined node has no link, and runs no replica.
// Owned by the host, on the node's loop.

#include <cstdint>
#include <map>
#include <optional>

#include "env/timer.h"
#include "group/host/host.h"
#include "group/host/hosted_groups.h"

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
  [[nodiscard]] bool is_quarantined() const { return state_.quarantine.has_value(); }
  [[nodiscard]] HistoryStatus status() const;

  void on_replica_added(CoreDriver& replica) const;
  void on_log_written();
  void on_cluster_version();
  /// See peer::MeshEvents.
  void on_rolled_back(NodeId prover, const peer::SeenStart& seen);
  [[nodiscard]] std::optional<peer::Refusal> on_unknown_prover(NodeId prover, bool is_voter);
  void on_refused_by(NodeId peer, const peer::Refusal& refusal);
  void on_peer_up(NodeId peer);
  /// Called when a replica has found that `peer` has another history.
  void on_fork(NodeId peer, const peer::Divergence& fork);
  /// Records the quarantine and closes the links. The host must have stopped its replicas.
  void quarantine(const peer::Divergence& divergence);
  /// Called when the write of save_and_restart() is durable.
  void on_saved() { events_.on_history_event(HistoryEvent::must_restart, NodeId()); }

 private:
  struct Diverged {
    peer::Refusal refusal;
    bool knows_it = false;    ///< the peer has refused this node too
    bool is_unknown = false;  ///< it is a member only in its own history
    Instant heard_at{};       ///< set only if `is_unknown`
    bool is_unknown_voter = false;
  };

  [[nodiscard]] bool is_rolled_back() const { return !state_.provers.empty(); }
  void save_and_restart() { disk_.save(config_.self); }
  void add_prover(NodeId prover, const peer::SeenStart& seen);
  void withdraw_prover(NodeId prover);
  void end_rollback();
  void on_tick(std::uint64_t);
  [[nodiscard]] bool awaits_only_diverged_voters(const CoreDriver& replica) const;
  [[nodiscard]] bool awaits_prover(const ReplicaImpl& replica) const;
  void check_repair();
  void check_forks();
  [[nodiscard]] bool is_outnumbered(const consensus::Membership& members) const;
  [[nodiscard]] bool has_forked(NodeId node) const;
  void on_save_timer(std::uint64_t);

  const peer::MeshConfig& config_;
  const bool is_forced_;
  HostContext& node_;
  const HostedGroups& groups_;
  peer::KnownIncarnations& disk_;
  peer::DiskState& state_;
  HostEvents& events_;
  const std::function<bool()> is_complete_;
  std::map<NodeId, Diverged> diverged_;
  std::optional<std::uint64_t> repaired_at_frame_;  ///< the repair has finished once this log frame is durable
  Instant provers_linked_at_ = node_.clock.now();   ///< the last time that no prover was absent
  env::Timer tick_timer_{node_.loop, Callback<>::to<&HistoryGuard::on_tick>(this)};
  env::Timer save_timer_{node_.loop, Callback<>::to<&HistoryGuard::on_save_timer>(this)};
};

}  // namespace quorate::group
