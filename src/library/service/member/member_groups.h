#pragma once
// The library's groups on one member.
//
// The first member that opens a group registers it in the membership group, with the members at that time.
// All members host a registered group, unless it has a placement (group_mover.h). A host runs a replica, even if the
// application has not opened the group there. So a group has a leader whenever a majority of its hosts run.
//
// Invariants:
//   1. A replica starts only with the registered initial members. So a group never has two histories.
//   2. No member is removed while the leader may lack the replica of a registered group.
//   3. A call waits here until its group's state machine is open, its deadline passes, or the member stops.
//   4. A replica is deleted only after this member has published its start. Until then its member table may be older
//      than its log.
//   5. A deleted replica leaves a tombstone with its vote. So the group may return.
//   6. A placed group serves, votes and acknowledges only after this member has published its start, because its
//      timeline may have been replaced. It stops doing so once the table has a later timeline.
//   7. The copies of a replaced timeline are kept until the new one has settled. That serves only then, because
//      another recovery may still start from those copies.
//   8. A replica is deleted only on proof (node/replicas/erasure_proof.h), or if an operator has deleted its group.
//      Otherwise it is set aside: it neither serves nor votes.
// Owned by the node, on its loop.

#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "env/timer.h"
#include "library/service/group_service.h"
#include "library/service/member/member_versions.h"
#include "library/service/placement/group_admin.h"
#include "library/service/placement/group_mover.h"
#include "library/state/group_number.h"
#include "node/member_group.h"
#include "node/node.h"
#include "node/replicas/replica_set.h"
#include "quorate/status.h"
#include "service/pending_calls.h"

namespace quorate::library {

class MemberGroups final : public node::Service, private LocalReplicas {
 public:
  struct Hooks {
    std::function<Workers&(v1::GroupNumber)> workers_of;
    std::function<void(v1::GroupNumber, NodeId leader)> on_leader;  ///< only for opened groups
    std::function<void()> on_members;                               ///< the members may have changed
  };

  MemberGroups(node::Node& node, GroupConfig config, Hooks hooks);

  /// Opens the group. If the cluster has already registered it, `done` is called when the state machine is open.
  /// Otherwise `done` is called immediately, because registering needs a majority, which may not be available yet.
  void open_group(v1::GroupNumber number, v1::detail::StateMachineType type, Done<void> done);
  /// Invokes `call` with the service of an opened group as soon as its state machine is open, possibly immediately.
  /// `bytes` is the memory that `call` holds.
  void with_group(v1::GroupNumber number, std::size_t bytes, Done<GroupService*> call, Timeout timeout = {});

  /// These two implement the functions of v1::Node with the same names.
  void backup_set_aside(v1::GroupNumber number, v1::Path file, Done<std::uint64_t> done);
  [[nodiscard]] v1::Result<void> delete_set_aside(v1::GroupNumber number);

  /// Adds `reason` to the error of the calls that fail because the node stops.
  void explain_stop(const std::string& reason) { stop_reason_.text += ": " + reason; }
  [[nodiscard]] GroupMover& mover() { return mover_; }

  [[nodiscard]] GroupAdmin& admin() { return admin_; }
  [[nodiscard]] GroupView view_of(v1::GroupNumber number) const { return {table(), number}; }
  [[nodiscard]] bool has_stopped_state_machine() const;
  /// The groups for which open_group() was called, in ascending order.
  [[nodiscard]] std::vector<v1::GroupNumber> opened() const;
  [[nodiscard]] StateMachineStatus state_machine_status(v1::GroupNumber number) const;
  /// The number of committed log entries that the state machine has not completed.
  [[nodiscard]] std::uint64_t backlog(v1::GroupNumber number) const;
  /// The status of the group's replica; a default value if this member has no replica of the group yet.
  [[nodiscard]] consensus::CoreStatus core_status(v1::GroupNumber number) const;

  // node::Service
  [[nodiscard]] std::string name() const override { return "library"; }
  [[nodiscard]] std::string name_of(GroupId group) const override { return group_text(group); }
  [[nodiscard]] Status open() override;
  void start(const std::function<void()>& ready) override;
  [[nodiscard]] std::optional<std::string> needs(NodeId member) const override;
  [[nodiscard]] node::StateMachineProbes probe_state_machines() override;
  [[nodiscard]] bool has_all_groups() const override;
  [[nodiscard]] bool is_set_aside(GroupId id) const override { return replicas_.is_set_aside(id); }
  [[nodiscard]] health::ServiceReport health() const override;
  [[nodiscard]] bool has_pending_requests() const override;
  void shut_down() override;
  void close() override;

 private:
  struct HeldCall {
    v1::GroupNumber group = 0;
  };
  using HeldCalls = service::PendingCalls<HeldCall, v1::Result<GroupService*>, Done<GroupService*>>;
  /// A group that the user has opened.
  struct Group {
    v1::detail::StateMachineType type;
    bool is_being_listed = false;
    NodeId reported_leader{};
  };
  /// One timeline of a group that runs on this member, or is retiring.
  struct Replica {
    enum class Machine : std::uint8_t { closed, loading, open };
    std::unique_ptr<GroupService> service{};
    Machine machine = Machine::closed;
    bool is_following = false;           ///< the group's members follow the cluster's
    std::optional<v1::Error> failure{};  ///< why the state machine could not be opened
    bool has_reported_stop = false;
    bool is_fence_required = false;  ///< another host knows that the group is placed
    Instant next_request_for_proof{};
    std::string testimony{};  ///< from the group's leader; it counts only for the next decision
  };

  /// A call of backup_set_aside() that waits for the replay of the replica's log.
  struct CopyBackup {
    v1::Path file;
    Done<std::uint64_t> done;
  };

  // LocalReplicas
  [[nodiscard]] GroupService* running_service(GroupId id) const override;
  [[nodiscard]] bool has_data(GroupId id) const override;
  [[nodiscard]] bool is_table_current() const override { return is_table_current_; }

  [[nodiscard]] const cluster::MemberTable& table() const { return node_.member_group()->table(); }
  /// An empty replica if none has started.
  [[nodiscard]] const Replica& replica_of(GroupId id) const;
  /// The same for the group's newest timeline.
  [[nodiscard]] const Replica& replica_of(v1::GroupNumber number) const { return replica_of(view_of(number).id); }
  [[nodiscard]] node::ReplicaFacts facts_of(GroupId id) const;
  [[nodiscard]] node::Proof proof_for(GroupId id) const;
  void ask_for_proof(GroupId id);
  /// The oldest timeline of the group that is set aside.
  [[nodiscard]] v1::Result<GroupId> set_aside_timeline_of(v1::GroupNumber number) const;
  void advance_copy_backups();
  [[nodiscard]] Status reconcile_all();
  [[nodiscard]] Status start_replica(GroupId id);
  void seed_replica(GroupId id);
  void on_seeded(std::uint64_t id, Status flushed);
  [[nodiscard]] Status retire_replica(GroupId id, const node::ReplicaFacts& facts);
  void on_retired(std::uint64_t id);
  /// False if the timeline was replaced, or may have been while this member was down (invariant 6).
  [[nodiscard]] bool is_timeline_confirmed(GroupId id) const;
  /// True if invariant 6 applies to `peer`, whose stored table may predate the placement.
  [[nodiscard]] bool requires_fence(GroupId id, NodeId peer) const;
  /// Null unless the group can take calls here.
  [[nodiscard]] GroupService* serving(v1::GroupNumber number) const;
  /// The initial members that the first group still waits for; see v1::Options::bootstrap_with_majority.
  [[nodiscard]] std::vector<std::string> awaited_founders() const;
  /// The error of calls on a group that cannot run on this member; nullopt if it runs, or may start.
  [[nodiscard]] std::optional<v1::Error> refusal_of(v1::GroupNumber number) const;
  void schedule_tick(Duration delay);
  void on_tick(std::uint64_t);
  void on_listing_ended(std::uint64_t number, const service::Response& response);
  void open_state_machine(GroupId id, Done<void> done);
  void on_state_machine_opened(GroupId id, const v1::Result<void>& opened);
  void release(std::uint64_t, HeldCalls::Call& call, service::CallStatus status);
  void on_changed(GroupId id);
  void report_leader(v1::GroupNumber number);
  void report_problems(std::uint64_t);
  void report_backlog(GroupId id) const;
  void report_stop(GroupId id);

  node::Node& node_;
  const GroupConfig config_;
  const Hooks hooks_;
  std::map<v1::GroupNumber, Group> groups_;
  MemberVersions versions_{node_, *this};
  node::ReplicaSet<Replica> replicas_{node_};
  const Replica no_replica_{};
  std::vector<std::unique_ptr<Replica>> failed_starts_;  ///< the workers may still have their jobs
  std::map<GroupId, std::uint64_t> last_sequences_;      ///< of the erased services
  std::map<GroupId, Instant> next_seedings_;             ///< delays the retry after a failure
  std::map<GroupId, CopyBackup> copy_backups_;
  ReplicaSurvey survey_{node_, *this};
  GroupMover mover_{node_, *this, survey_};
  GroupAdmin admin_{node_, survey_, config_.timeout};
  HeldCalls held_;
  env::Timer timer_{node_.context().loop, Callback<>::to<&MemberGroups::on_tick>(this)};
  env::Timer report_timer_{node_.context().loop, Callback<>::to<&MemberGroups::report_problems>(this)};
  v1::Error stop_reason_{v1::ErrorCode::stopped, "the node has stopped"};
  bool is_table_current_ = false;  ///< see invariants 4 and 6
  bool is_stopped_ = false;
};

}  // namespace quorate::library
