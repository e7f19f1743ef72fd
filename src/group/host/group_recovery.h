#pragma once
// Recovers the groups of a node from disk, and starts their replicas.
//
//  recover(): checks log and records -> other nodes send lost payloads, if any -> the replica starts
//    -> all replicas have resolved their uncertain tails and recorded their losses -> the log is notified
//
// Invariants:
// 1. A replica that waits for payloads does not start.
// 2. A bootstrapped or uninitialized replica writes its first frame to the log in a separate write, before any term or
//    vote. So a group that has no frame in the readable log, or only a tombstone, cannot have lost a term or vote in
//    a damaged last write (an uncertain tail).
// Owned by the host, on the node's loop.

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <span>
#include <vector>

#include "env/timer.h"
#include "group/host/group_removals.h"
#include "group/host/host.h"
#include "group/host/hosted_groups.h"
#include "group/host/logged_groups.h"
#include "group/host/member_links.h"
#include "group/host/message_router.h"
#include "group/repair/damage_assessment.h"
#include "group/repair/payload_repair.h"

namespace quorate::group {

class GroupRecovery final : private PayloadRepairOwner {
 public:
  /// `found`: the result of the log's recovery.
  GroupRecovery(const HostConfig& config, wal::Recovery found, HostContext& node, const HostedGroups& groups,
                GroupRemovals& removals, MemberLinks& members, MessageRouter& router, const HostEvents& events);

  /// Checks the group's log and records, and determines the initial state of its state machine and core.
  /// `state_machine`: null for a group without a log, which has no records.
  [[nodiscard]] Result<ReplicaStart> recover(const GroupConfig& config, StateMachine* state_machine);
  /// Starts all replicas. Call it once the links exist. `is_alone`: there is no other node that could send lost
  /// payloads.
  void start_all(bool is_alone);
  /// Like start_all(), for one group that was added later.
  void start_added(std::uint64_t number);
  void cancel_repair(GroupId group);
  /// For each group that has a tombstone in the log: deletes stale records that a crash has left behind. If disk damage
  /// has hit the tombstone, rewrites it instead, with a note of the data that was lost.
  [[nodiscard]] Status check_tombstones();
  /// Continues the removals that the last incarnation has not finished.
  void resume_removals();

  /// Returns the highest generation for which the engine may still have records of an absent or retired group.
  [[nodiscard]] Generation last_generation_of_absent(GroupId group);
  /// For an absent or retired group: returns the data loss that must be remembered after its log entries are deleted.
  [[nodiscard]] consensus::Loss loss_of_absent(GroupId group);

  [[nodiscard]] LoggedGroups& logged() { return logged_; }
  [[nodiscard]] const LoggedGroups& logged() const { return logged_; }
  [[nodiscard]] PayloadRepair& payload_repair() { return payload_repair_; }
  /// True if damaged records are the reason why recover() failed.
  [[nodiscard]] bool found_damaged_records() const { return found_damaged_records_; }
  /// Fails if a group has lost data that only another node could send.
  [[nodiscard]] Status check_may_start_alone() const;
  [[nodiscard]] std::size_t groups_in_repair() const;

 private:
  /// The records that the engine has of a group.
  struct Records {
    LogIndex applied;  ///< the records contain everything up to this index
    Generation generation;
    Generation highest;           ///< the engine has no records with a higher generation than this
    LogIndex persisted_commit{};  ///< the commit index that Replica::persist_commit() recorded in the log
    EntryId commit_note{};        ///< see LogLineage
    Lineage lineage{};            ///< of the whole log, before any repair
    Lineage before_damage{};      ///< see LogLineage::on_damaged()
  };
  /// Facts that decide whether a replica may start with a new log.
  struct Origin {
    /// The initial records that a parent group wrote for this group exist (see GroupConfig::bootstrap_membership).
    bool has_bootstrap_records = false;
    bool is_fresh = false;  ///< the log has no data for the group, or only its removal or tombstone
  };
  /// A group whose replica starts only after other nodes have sent the payloads that its log lacks.
  struct Repairing {
    GroupConfig config;
    wal::RecoveredGroup whole;  ///< the group's recovered log; only configuration entries keep their payloads
    Records records;
  };

  // PayloadRepairOwner
  [[nodiscard]] bool can_proceed_without(GroupId group, const EntryId& entry, NodeId requester) const override;
  [[nodiscard]] bool must_replace_payload(GroupId group, const EntryId& entry, NodeId requester) const override;
  void offer_snapshot(GroupId group, LogIndex min_index, NodeId to) override;
  [[nodiscard]] bool receives_snapshot(GroupId group) const override;
  void on_repaired(GroupId group, std::span<const wal::LogEntry> entries,
                   const std::optional<consensus::SnapshotReceived>& snapshot) override;
  void on_not_needed(GroupId group) override;

  [[nodiscard]] Result<ReplicaStart> make_start(GroupConfig config, wal::RecoveredGroup* recovered, LogRepair repair,
                                                const Records& records, bool is_uncertain);
  [[nodiscard]] Result<LogIndex> recover_state_machine(StateMachine* state_machine, Generation generation);
  [[nodiscard]] Result<ReplicaStart> recover_logged(const GroupConfig& config, StateMachine* state_machine,
                                                    wal::RecoveredGroup& recovered, Records records, Origin origin);
  [[nodiscard]] Status keep_only_self(const GroupConfig& config, wal::RecoveredGroup& recovered, LogRepair& repair,
                                      Records& records, bool lacks_payloads) const;
  /// Runs at intervals until all damage is repaired. Notifies the log when no replica has an uncertain tail any more,
  /// and when every replica has recorded its losses. Also reports each loss whose repair has become durable.
  void check_recovered(std::uint64_t);

  const HostConfig& config_;
  LoggedGroups logged_;
  HostContext& node_;
  const HostedGroups& groups_;
  GroupRemovals& removals_;
  MemberLinks& members_;
  MessageRouter& router_;
  const HostEvents& events_;
  PayloadRepair payload_repair_;
  std::map<GroupId, Repairing> repairing_;
  /// Groups that check_recovered() polls: at least all with lost data or an uncertain tail.
  std::set<GroupId> watched_;
  env::Timer timer_{node_.loop, Callback<>::to<&GroupRecovery::check_recovered>(this)};
  bool is_tail_open_;    ///< the log's end is uncertain, and Log::tail_settled() was not called yet
  bool is_damage_open_;  ///< the log is keeping damaged segments until Log::damage_recorded() is called
  bool found_damaged_records_ = false;
  bool needs_peers_ = false;  ///< see check_may_start_alone()
};

}  // namespace quorate::group
