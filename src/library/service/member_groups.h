#pragma once
// The library's groups on one member.
//
// The first member that opens a group registers it in the membership group, with the members at that time.
// Every member runs a replica of every registered group, even if the application has not opened it there. So a group
// gets a leader whenever the cluster has one, and the safety check of each membership change sees all groups.
//
// Invariants:
//   1. A replica starts only with the registered initial members. So a group never has two histories.
//   2. No member is removed while the leader may lack the replica of a registered group.
//   3. A call waits here until its group's state machine is open, its deadline passes, or the member stops.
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
#include "node/node.h"
#include "quorate/status.h"
#include "service/pending_calls.h"

namespace quorate::library {

class MemberGroups final : public node::Service {
 public:
  struct Hooks {
    std::function<Workers&(v1::GroupNumber)> workers_of;
    std::function<void(v1::GroupNumber, NodeId leader)> on_leader;  ///< only for opened groups
  };

  MemberGroups(node::Node& node, GroupConfig config, Hooks hooks);

  /// Opens the group. If the cluster has already registered it, `done` is called when the state machine is open.
  /// Otherwise `done` is called immediately, because registering needs a majority, which may not be available yet.
  void open_group(v1::GroupNumber number, v1::detail::StateMachineType type, Done<void> done);
  /// Invokes `call` with the service of an opened group as soon as its state machine is open, possibly immediately.
  /// `bytes` is the memory that `call` holds.
  void with_group(v1::GroupNumber number, std::size_t bytes, Done<GroupService*> call);

  /// The groups for which open_group() was called, in ascending order.
  [[nodiscard]] std::vector<v1::GroupNumber> opened() const;
  [[nodiscard]] StateMachineStatus state_machine_status(v1::GroupNumber number) const;
  /// The number of committed log entries that wait for space in the job queue, or for a state machine.
  [[nodiscard]] std::uint64_t backlog(v1::GroupNumber number) const;
  /// The status of the group's replica; a default value if this member has no replica of the group yet.
  [[nodiscard]] consensus::CoreStatus core_status(v1::GroupNumber number) const;

  // node::Service
  [[nodiscard]] std::string name() const override { return "library"; }
  [[nodiscard]] Status open() override;
  [[nodiscard]] std::optional<std::string> needs(NodeId member) const override;
  [[nodiscard]] health::ServiceReport health() const override;
  [[nodiscard]] bool has_pending_requests() const override;
  void shut_down() override;
  void close() override;

 private:
  struct HeldCall {
    v1::GroupNumber group = 0;
  };
  using HeldCalls = service::PendingCalls<HeldCall, v1::Result<GroupService*>, Done<GroupService*>>;
  struct Group {
    /// Null until the group has been added to the cluster's replicated list of groups (node/member_table.h).
    std::unique_ptr<GroupService> service;
    /// The type of the state machine to open once `service` exists; unset if none is waiting.
    std::optional<v1::detail::StateMachineType> type;
    bool is_opened = false;          ///< the user has called open_group()
    bool has_state_machine = false;  ///< the service's open_state_machine() has succeeded
    bool is_being_listed = false;
    std::optional<v1::Error> failure;  ///< why the state machine could not be opened
    bool has_reported_stop = false;
    NodeId reported_leader;
  };

  [[nodiscard]] Status start_listed();
  void schedule_tick(Duration delay);
  void on_tick(std::uint64_t);
  void on_listing_ended(std::uint64_t number, const service::Response& response);
  void open_state_machine(v1::GroupNumber number, v1::detail::StateMachineType type, Done<void> done);
  void on_state_machine_opened(v1::GroupNumber number, const v1::Result<void>& opened);
  void release(std::uint64_t, HeldCalls::Call& call, service::CallStatus status);
  void on_changed(v1::GroupNumber number);
  void report_backlogs(std::uint64_t);
  void report_stop(v1::GroupNumber number);

  node::Node& node_;
  const GroupConfig config_;
  const Hooks hooks_;
  std::map<v1::GroupNumber, Group> groups_;
  std::size_t replicas_ = 0;
  HeldCalls held_;
  env::Timer timer_{node_.context().loop, Callback<>::to<&MemberGroups::on_tick>(this)};
  env::Timer backlog_timer_{node_.context().loop, Callback<>::to<&MemberGroups::report_backlogs>(this)};
  bool is_stopped_ = false;
};

}  // namespace quorate::library
