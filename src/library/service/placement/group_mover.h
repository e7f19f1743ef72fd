#pragma once
// Moves groups to the members that the member table wants (cluster/member_table/group_placement.h).
//
//   each new host        starts an empty replica (hosted_replicas.h)
//   the group's leader   takes the stages of node/replicas/move_stages.h, and records `settled`
//   each former host     deletes its replica, and records that it has left
//
// Invariants:
//   1. Each step follows from the table, after a ReadIndex in the leader's present term. So a move continues after any
//      restart, and a leader with an old table brings back no former host.
//   2. A member is ready to vote only if its state machine runs, and has applied what the leader's had a moment ago.
//   3. A group settles only after a ReadIndex has shown that it has committed the wanted members.
// Its timer runs only while a group moves. Owned by MemberGroups, on the loop.

#include <cstdint>
#include <map>
#include <optional>
#include <string>

#include "env/timer.h"
#include "library/service/placement/replica_survey.h"

namespace quorate::library {

[[nodiscard]] inline Duration step_interval(const node::NodeContext& context) { return context.election_timeout / 20; }
[[nodiscard]] inline Instant step_deadline(const node::NodeContext& context) {
  return context.clock.now() + 3 * context.election_timeout;
}

class GroupMover {
 public:
  GroupMover(node::Node& node, const LocalReplicas& replicas, ReplicaSurvey& survey)
      : node_(node), replicas_(replicas), survey_(survey) {}

  /// Call when the table has changed, or the leader or the members of a placed group.
  void on_changed() { schedule_tick(Duration()); }
  /// The reason why a placed group cannot do without `member` now, if any.
  [[nodiscard]] std::optional<std::string> needs(NodeId member) const;
  /// Prepares the removal of `member`: proposes to make it a learner in each group that would otherwise tolerate one
  /// failure less until it has followed the removal. Returns false if it has proposed nothing.
  [[nodiscard]] bool demote(NodeId member);
  /// Takes no further steps.
  void close();

 private:
  struct Move {
    bool has_step = false;  ///< a step is in progress, for this epoch and term
    std::uint64_t epoch = 0;
    Term term{};
    std::optional<ReplicaReports> reports{};  ///< unset: the step waits only for the logs
                                              /// A member is ready only if it has applied at least this much.
    std::uint64_t min_applied = 0;
    Instant next_raise{};  ///< when `min_applied` is raised next
    Instant next_transfer{};
  };

  [[nodiscard]] node::MemberGroup& members() const { return *node_.member_group(); }
  [[nodiscard]] const cluster::GroupPlacement& placement_of(GroupId group) const {
    return *members().table().placement_of(group);
  }
  void schedule_tick(Duration delay);
  void on_tick(std::uint64_t);
  [[nodiscard]] bool must_lead_move(GroupId group) const;
  void begin_step(GroupId group, Move& move);
  [[nodiscard]] bool is_part_of_removal(GroupId group) const;
  [[nodiscard]] bool can_serve(NodeId member, const Move& move) const;
  [[nodiscard]] bool may_continue(GroupId group, const service::Response& response) const;
  void on_table_confirmed(std::uint64_t group, const service::Response& response);
  void on_members_confirmed(std::uint64_t group, const service::Response& response);
  void settle(GroupId group);
  void on_step_ended(std::uint64_t group, const service::Response& response);

  node::Node& node_;
  const LocalReplicas& replicas_;
  ReplicaSurvey& survey_;
  const node::NodeContext& context_ = node_.context();
  /// The moves in which this member has something to do.
  std::map<GroupId, Move> moves_;
  env::Timer timer_{context_.loop, Callback<>::to<&GroupMover::on_tick>(this)};
  bool is_closed_ = false;
};

}  // namespace quorate::library
