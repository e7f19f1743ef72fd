#pragma once
// Places groups on chosen members, moves them, and deletes them.
//
//   any member           records the wanted members in the member table (node/member_table/group_placement.h)
//   each new host        starts an empty replica (member_groups.h)
//   the group's leader   adds the new hosts as learners, makes them voters, drops the others, and records `settled`
//   each former host     deletes its replica, and records that it has left
//
// Invariants:
//   1. Each step follows from the table. So a move continues after any restart, and under any leader.
//   2. A group settles only after a ReadIndex has shown that it has committed the wanted members.
//   3. Calls on this member that concern the same group run one after the other.
// Its timer runs only while a group moves. Owned by MemberGroups, on the loop.

#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <string>

#include "env/timer.h"
#include "library/service/group_service.h"
#include "node/member_group.h"
#include "node/node.h"
#include "service/pending_calls.h"

namespace quorate::library {

/// The replicas of this member.
class LocalReplicas {
 public:
  virtual ~LocalReplicas() = default;
  /// Null if this member has no replica of the group, or is deleting it.
  [[nodiscard]] virtual GroupService* running_service(GroupId group) const = 0;
  /// False once this member is sure that it has no replica of the group.
  [[nodiscard]] virtual bool has_data(GroupId group) const = 0;
};

class GroupMover {
 public:
  static constexpr std::size_t kMaxAtOnce = 4096;

  GroupMover(node::Node& node, const LocalReplicas& replicas, Duration timeout);

  /// See v1::Node::place_group() and v1::Node::delete_group().
  void place(v1::GroupNumber number, v1::Placement placement, Done<void> done);
  void remove(v1::GroupNumber number, Done<void> done) { begin(number, {}, std::move(done)); }

  /// Call when the table has changed, or the leader or the members of a placed group.
  void on_changed() { schedule_tick(Duration()); }
  /// The reason why a placed group cannot do without `member` now, if any.
  [[nodiscard]] std::optional<std::string> needs(NodeId member) const;
  [[nodiscard]] v1::Placement names_in(const consensus::Membership& members) const;
  void shut_down() { calls_.shut_down(); }
  /// Takes no further steps.
  void close();

 private:
  struct State {
    GroupId group{};
    v1::Placement placement{};   ///< without voters: a deletion
    bool is_requesting = false;  ///< the call waits for the membership group's response
    bool is_confirmed = false;   ///< a ReadIndex has shown that the table is not older than the call
    bool may_have_happened = false;
    std::optional<std::uint64_t> epoch{};  ///< the epoch that the call's command would replace
  };
  using Calls = service::PendingCalls<State, v1::Result<void>, Done<void>>;

  [[nodiscard]] node::MemberGroup& members() const { return *node_.member_group(); }
  [[nodiscard]] Instant step_deadline() const;

  // ---- the user's calls
  void begin(v1::GroupNumber number, v1::Placement placement, Done<void> done);
  void on_sweep(std::uint64_t, Calls::Call& call, service::CallStatus status);
  /// Takes the call's next step. Returns `not_done`, with the reason, if the call must go on.
  [[nodiscard]] v1::Result<void> advance(Calls::Call& call);
  [[nodiscard]] v1::Result<consensus::Membership> resolve(const v1::Placement& placement) const;
  void on_call_response(std::uint64_t ticket, const service::Response& response);

  // ---- the steps of the hosts
  void schedule_tick(Duration delay);
  void on_tick(std::uint64_t);
  [[nodiscard]] bool must_lead_move(GroupId group, const node::GroupPlacement& placed) const;
  void on_confirmed(std::uint64_t group, const service::Response& response);
  void on_followed(std::uint64_t group, const service::Response& response);
  void on_step_ended(std::uint64_t group, const service::Response& response);

  node::Node& node_;
  const LocalReplicas& replicas_;
  Calls calls_;
  std::map<GroupId, Ticket> active_calls_;  ///< the oldest call for each group
  std::map<GroupId, std::uint64_t> steps_;  ///< the groups with a step in progress, and the epoch for which it began
  env::Timer timer_{node_.context().loop, Callback<>::to<&GroupMover::on_tick>(this)};
  bool is_closed_ = false;
};

}  // namespace quorate::library
