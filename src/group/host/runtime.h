#pragma once
// The implementation of host.h: routes messages and confirmations to the replicas, and stops all of them when the log
// or the engine fails.
//
// Invariants:
// 1. A message that names an unknown group or breaks the format is dropped and traced.
// 2. A link event of an earlier incarnation of a node never reaches a core.
// 3. on_stopped is called at most once.
// Owned as a Host, on the node's loop. Destroy it only when the loop runs none of its callbacks.

#include <map>
#include <memory>
#include <string>
#include <vector>

#include "group/host/engine_writer.h"
#include "group/host/group_removals.h"
#include "group/host/host.h"
#include "group/host/member_url_book.h"
#include "group/message.h"
#include "group/node_parts.h"
#include "group/repair/log_repair.h"
#include "group/repair/payload_repair.h"
#include "group/repair/scrubber.h"
#include "group/replica/cell_runtime.h"
#include "group/replica/runtime.h"

namespace quorate::group {

class HostRuntime final : public Host,
                          public ReplicaOwner,
                          public peer::MeshEvents,
                          public storage::LogEvents,
                          private PayloadRepairOwner {
 public:
  HostRuntime(HostConfig config, Environment environment, HostEvents& events, std::unique_ptr<storage::Log> log,
              std::unique_ptr<peer::KnownIncarnations> met, storage::Recovery recovery);
  ~HostRuntime() override;

  // Host
  [[nodiscard]] Status add_group(GroupConfig config, state::StateMachine& machine, GroupEvents& events) override;
  [[nodiscard]] Status add_cells(GroupConfig config, state::CellMachine& machine, CellEvents& events) override;
  [[nodiscard]] Status remove_group(GroupId group, Callback<> removed) override;
  [[nodiscard]] std::vector<GroupId> absent_groups() const override;
  [[nodiscard]] Status start() override;
  void learn_member_urls(std::span<const consensus::MemberUrls> member_urls) override;
  [[nodiscard]] std::vector<consensus::MemberUrls> member_urls() const override { return book_.all(); }
  [[nodiscard]] Replica& replica(GroupId group) override;
  [[nodiscard]] CellReplica& cells(GroupId group) override;
  [[nodiscard]] consensus::CoreStatus status(GroupId group) const override;
  [[nodiscard]] const PutStages& put_stages(GroupId group) const override {
    return groups_.at(group).replica->put_stages();
  }
  [[nodiscard]] std::vector<peer::LinkStatus> links() const override;
  void try_address(const consensus::MemberUrls& member) override { mesh_->set_peer({member.node, address_of(member)}); }
  [[nodiscard]] bool has_met(NodeId member) const override { return met_->find(member) != nullptr; }
  [[nodiscard]] const storage::LogStats& log_stats() const override { return log_->stats(); }
  [[nodiscard]] const Histogram& flush_times() const override { return engine_.flush_times(); }
  [[nodiscard]] const storage::Recovery& recovery() const override { return recovery_; }
  [[nodiscard]] bool found_damaged_records() const override { return found_damaged_records_; }
  [[nodiscard]] std::size_t groups_in_repair() const override;

  // ReplicaOwner
  void on_executed(ReplicaRuntime& replica) override { engine_.on_executed(replica); }
  void on_configuration_changed(GroupId group, const consensus::ConfigurationChanged& change) override;
  [[nodiscard]] bool on_snapshot_offered(GroupId group, EntryId id) override {
    return payload_repair_.on_snapshot_offered(group, id);
  }
  [[nodiscard]] bool replace_payloads(GroupId group, const consensus::SnapshotReceived& snapshot) override {
    return payload_repair_.replace_payloads(group, snapshot);
  }
  void on_fatal(const Error& why) override;
  [[nodiscard]] bool pushes_back() const override;
  [[nodiscard]] bool is_log_full() const override;
  [[nodiscard]] bool is_away(NodeId node) const override;

  // peer::MeshEvents
  void on_message(NodeId from, peer::Channel channel, GroupId group, Buffer message) override;
  void on_peer_up(NodeId node, Incarnation incarnation) override;
  void on_peer_down(NodeId node, Incarnation incarnation, std::string_view why) override;
  void on_peer_rejected(NodeId node, std::string_view why) override;
  void on_link_news(NodeId node, peer::LinkNews news) override { events_.on_link_news(node, news); }
  void on_removed(std::string_view why) override;
  [[nodiscard]] Buffer describe_members(std::string_view joining) override;

  // storage::LogEvents
  void on_durable(GroupId group, WriteSeq write_seq) override;
  void on_log_failed(const Error& error) override;

 private:
  /// A group of this node: `replica` if it has a log, else `cells`. Both point to `runtime`.
  struct Hosted {
    ReplicaRuntime* replica = nullptr;
    CellRuntime* cells = nullptr;
    std::unique_ptr<CoreRuntime> runtime;
  };

  [[nodiscard]] Hosted* find(GroupId group);

  // groups that come and leave: groups.cc
  [[nodiscard]] Status check_new(const GroupConfig& config) const;
  void add(GroupId group, Hosted hosted);
  void share_limits();
  void begin_added(std::uint64_t group);
  void forget_repair(GroupId group);
  void begin_removal(std::uint64_t group);
  void on_removal_ended(std::uint64_t, GroupId group);

  // recovery: recovery.cc

  /// The records that the engine has of a group.
  struct Records {
    LogIndex applied;  ///< they contain everything up to this index
    Generation generation;
    Generation highest;  ///< the highest generation of which there may be records
  };
  /// A group whose replica starts only after other nodes have sent the payloads that its log lacks.
  struct Repairing {
    GroupConfig config;
    storage::RecoveredGroup whole;  ///< the group's records in the log; payloads of configurations only
    Records records;
  };

  /// Checks the group's log and records, and finds out what its state machine and core start with. `machine`: null for
  /// a group without a log, which has no records.
  [[nodiscard]] Result<ReplicaStart> recover_group(const GroupConfig& config, state::StateMachine* machine);
  [[nodiscard]] Result<ReplicaStart> make_start(GroupConfig config, storage::RecoveredGroup* recovered, LogRepair rest,
                                                const Records& records);
  static void forget_commands(storage::RecoveredGroup& group);
  [[nodiscard]] storage::RecoveredGroup* find_recovered(GroupId group);
  storage::RecoveredGroup& note_lost_log(GroupId group);
  [[nodiscard]] bool goes_on_without(GroupId group, const EntryId& entry, NodeId asking) const override;
  [[nodiscard]] bool must_replace_payload(GroupId group, const EntryId& entry, NodeId asking) const override;
  void offer_snapshot(GroupId group, LogIndex at_least, NodeId to) override;
  [[nodiscard]] bool receives_snapshot(GroupId group) const override;
  void on_repaired(GroupId group, std::span<const storage::LogEntry> entries,
                   const std::optional<consensus::SnapshotReceived>& snapshot) override;
  void on_needless(GroupId group) override;
  void begin(CoreRuntime& replica);
  /// Runs at intervals until all damage is repaired. Tells the log when every replica has settled its uncertain end,
  /// and when every replica has recorded its losses. Reports each loss whose repair is durable.
  void check_recovered(std::uint64_t);

  // members: members.cc
  void keep_member_urls(const consensus::PersistedState& state);
  [[nodiscard]] bool is_member_anywhere(NodeId node) const;
  void learn(const consensus::MemberUrls& member);
  void part_with(NodeId node);
  void part_with_former_member(NodeId node);

  void on_incarnation_noted(std::uint64_t, NodeId node);
  void on_incarnations_failed(std::uint64_t, const Error& why);
  void on_engine_failed(std::uint64_t, const Error& why);
  void on_damage_found(std::uint64_t, const Scrubber::Damage& damage);

  HostConfig config_;
  Environment environment_;
  HostEvents& events_;
  std::unique_ptr<storage::Log> log_;
  std::unique_ptr<peer::KnownIncarnations> met_;
  storage::Recovery recovery_;
  ReplicaLimits limits_;
  RateLimiter rate_limiter_;
  NodeParts node_;
  EngineWriter engine_;
  Scrubber scrubber_;
  PayloadRepair payload_repair_;
  GroupRemovals removals_;
  std::map<GroupId, Callback<>> leaving_;  ///< to be removed in the next loop iteration
  std::map<GroupId, Repairing> repairing_;
  /// Ordered, so that events always reach the replicas in the same order.
  std::map<GroupId, Hosted> groups_;
  std::map<NodeId, Incarnation> peers_;  ///< the latest incarnation seen of each node
  std::map<NodeId, Instant> lost_;       ///< when the last link to each node ended
  Instant started_at_;
  MemberUrlBook book_;
  /// From the log's membership changes, in order; until start()
  std::vector<consensus::MemberUrls> logged_member_urls_;
  std::vector<NodeId> former_members_;                  ///< until each group has its members
  std::map<GroupId, consensus::Membership> committed_;  ///< the latest committed membership of each group
  std::unique_ptr<peer::Mesh> mesh_;
  env::TimerId recovered_timer_ = 0;
  bool is_tail_open_ = false;    ///< the log reports an uncertain end until the host settles it
  bool is_damage_open_ = false;  ///< the log keeps damaged segments until the host allows their removal
  bool found_damaged_records_ = false;
  bool started_ = false;
  bool stopped_ = false;
  GroupMessage received_;  ///< its memory is used again by every message
};

}  // namespace quorate::group
