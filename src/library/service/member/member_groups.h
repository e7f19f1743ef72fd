#pragma once
// The library's groups on one member, as the application uses them: their state machines, and the calls that wait.
//
// The first member that opens a group registers it in the membership group, with the members at that time.
// hosted_replicas.h runs the replicas of the registered groups.
//
// Invariants:
//   1. No member is removed while the leader may lack the replica of a registered group.
//   2. A call waits here until its group's state machine is open, its deadline passes, or the member stops.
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
#include "library/service/member/hosted_replicas.h"
#include "library/service/placement/group_admin.h"
#include "library/service/placement/group_mover.h"
#include "library/state/group_number.h"
#include "node/member_group.h"
#include "node/node.h"
#include "node/replicas/replica_set.h"
#include "quorate/status.h"
#include "service/pending_calls.h"

namespace quorate::library {

class MemberGroups final : public node::Service {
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
  using Replica = HostedReplicas::Replica;

  /// A call of backup_set_aside() that waits for the replay of the replica's log.
  struct CopyBackup {
    v1::Path file;
    Done<std::uint64_t> done;
  };

  [[nodiscard]] const cluster::MemberTable& table() const { return node_.member_group()->table(); }
  /// The replica of the group's newest timeline; an empty one if none has started.
  [[nodiscard]] const Replica& replica_of(v1::GroupNumber number) const {
    return hosted_.replica_of(view_of(number).id);
  }
  [[nodiscard]] v1::Result<GroupId> set_aside_timeline_of(v1::GroupNumber number) const;
  void advance_copy_backups();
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
  HostedReplicas hosted_;
  const node::ReplicaSet<Replica>& replicas_ = hosted_.all();
  MemberVersions& versions_ = hosted_.versions();
  ReplicaSurvey& survey_ = hosted_.survey();
  std::map<GroupId, CopyBackup> copy_backups_;
  GroupMover mover_{node_, hosted_, survey_};
  GroupAdmin admin_{node_, survey_, config_.timeout};
  HeldCalls held_;
  env::Timer timer_{node_.context().loop, Callback<>::to<&MemberGroups::on_tick>(this)};
  env::Timer report_timer_{node_.context().loop, Callback<>::to<&MemberGroups::report_problems>(this)};
  v1::Error stop_reason_{v1::ErrorCode::stopped, "the node has stopped"};
  bool is_stopped_ = false;
};

}  // namespace quorate::library
