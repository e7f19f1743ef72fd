#pragma once
// One replica of one ZAB group (Junqueira, Reed, Serafini: "Zab: High-performance broadcast for primary-backup
// systems").
//
// Replication of the history and the invariants are in ../replicated_log/core.h. This class adds leader election: phase
// 0 (election.cc) and phase 1 (discovery.cc). ReplicatedLogCore's term is the accepted epoch; its vote is the node to
// which that epoch was promised. Each epoch begins with a no-op, the paper's NEWLEADER, so the current epoch is that of
// the last transaction. Therefore no crash can make the current epoch and the history disagree (Z-02, Z-05).
// Runs on its group's loop.

#include <map>
#include <memory>

#include "consensus/replicated_log/core.h"
#include "consensus/zab/trace_points.h"
#include "consensus/zab/wire.h"

namespace quorate::zab {

class ZabCore;

/// The types that ZAB gives to ReplicatedLogCore.
struct Types {
  using Core = ZabCore;
  using Message = zab::Message;
  static constexpr auto* kDecode = &zab::decode;
  /// The handlers of these messages decide whether to adopt a higher epoch: a request alone must not depose a live
  /// leader.
  template <class One>
  static constexpr bool kHandlesTerm = consensus::is_one_of<One, Notification, NotificationResponse, NewEpoch>;
  template <class One>
  static constexpr bool kIsVoteRequest = consensus::is_one_of<One, Notification, NewEpoch>;
  /// True for responses to a prospective leader. Their handler decides for itself whether a response is stale.
  template <class One>
  static constexpr bool kIsVoteResponse = consensus::is_one_of<One, AckEpoch>;
  template <class One>
  static constexpr bool kHasEntries = consensus::is_one_of<One, Sync, Broadcast>;
};

class ZabCore final : public consensus::ReplicatedLogCore<Types> {
 public:
  ZabCore(const consensus::CoreConfig& config, consensus::PersistedState&& state);
  [[nodiscard]] std::unique_ptr<consensus::Core> clone() const override;
  void hash_into(Hasher& hasher) const override;

 private:
  friend LeaderBasedCore;
  friend ReplicatedLogCore;
  static constexpr const std::string_view& kPrefix = kTracePrefix;
  static constexpr TracePoint kReadWaitsForCommitInTerm = TracePoint::read_waits_for_own_epoch;
  using ReplicatedLogCore::on;

  // ---- election.cc: phase 0
  void become_pre_candidate();
  void on(NodeId from, const Notification& message);
  void on(NodeId from, const NotificationResponse& message);
  /// The last entry of this node's history. If entries were lost to disk damage, the entry at which it used to end.
  [[nodiscard]] EntryId history_end() const;

  // ---- discovery.cc: phase 1, and where phase 2 begins
  void become_candidate(bool by_transfer);
  void on(NodeId from, const NewEpoch& message);
  void on(NodeId from, const AckEpoch& message);
  [[nodiscard]] LogIndex first_to_send(NodeId node) const;
  [[nodiscard]] Message append_after(EntryId previous) const;

  bool looks_again_ = false;             ///< phase 0: this is a retry, after a whole timeout with too few responses
  Term highest_epoch_;                   ///< phase 0: the highest accepted epoch that another node has reported
  std::map<NodeId, EntryId> histories_;  ///< phase 1: the last entry of each node that promised the new epoch
};

/// True if a history that ends at `a` is newer than one that ends at `b`: by epoch, then by index. This is the order of
/// ZooKeeper's zxids.
[[nodiscard]] bool is_newer(const EntryId& a, const EntryId& b);

}  // namespace quorate::zab
