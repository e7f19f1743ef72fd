#include "library/service/placement/group_mover.h"

#include <algorithm>
#include <iterator>
#include <utility>

#include "group/conditions/condition_monitor.h"
#include "library/state/group_number.h"
#include "node/replicas/move_stages.h"
#include "service/change_safety_checks.h"

namespace quorate::library {

using service::ResponseCallback;

namespace {

/// Returns `members` with `voter` as a learner, if that lowers the quorum and the other voters are a quorum already.
std::optional<consensus::Membership> demoted(consensus::Membership members, NodeId voter) {
  if (members.voters.size() % 2 != 0 || members.voters.size() == 2 || std::erase(members.voters, voter) == 0) {
    return std::nullopt;
  }
  members.learners.insert(std::ranges::upper_bound(members.learners, voter), voter);
  return members;
}

}  // namespace

void GroupMover::close() {
  is_closed_ = true;
  timer_.cancel();
}

std::optional<std::string> GroupMover::needs(NodeId member) const {
  const auto remains = [&](NodeId voter) { return voter != member && node_.member_sync().members().is_linked(voter); };
  for (const auto& [group, placed] : members().table().placements()) {
    if (placed.is_host(member) && !placed.is_settled) {
      return group_text(group) + " is moving";
    }
    const auto remaining = static_cast<std::size_t>(std::ranges::count_if(placed.wanted.voters, remains));
    if (placed.wanted.is_voter(member) && remaining <= placed.wanted.voters.size() / 2) {
      return group_text(group) + " would have no reachable majority; move it first, or see Node::plan_recovery";
    }
  }
  return std::nullopt;
}

/// A group cannot count on a removed member. The members that share no group with it tell it to stop, and after a
/// restart it cannot confirm the group's timeline.
bool GroupMover::demote(NodeId member) {
  if (!node_.member_sync().members().is_linked(member) || needs(member)) {
    return false;
  }
  bool has_proposed = false;
  for (const auto& [group, placed] : members().table().placements()) {
    if (const std::optional<consensus::Membership> target = demoted(placed.wanted, member)) {
      members().change_placement(cluster::MemberTable::placing(group, placed.epoch, *target, placed.wanted),
                                 step_deadline(context_), {});
      has_proposed = true;
    }
  }
  return has_proposed;
}

void GroupMover::schedule_tick(Duration delay) {
  if (!is_closed_) {
    timer_.arm_no_later_than(context_.clock.now() + delay);
  }
}

void GroupMover::on_tick(std::uint64_t) {
  for (const auto& [group, placed] : members().table().placements()) {
    if (moves_.contains(group) && moves_.at(group).has_step) {
      continue;
    }
    if (placed.leaving.contains(context_.self) && !replicas_.has_data(group)) {
      moves_[group].has_step = true;
      members().change_placement(cluster::MemberTable::releasing(group, placed.epoch, context_.self),
                                 step_deadline(context_),
                                 ResponseCallback::to<&GroupMover::on_step_ended>(this, group.value()));
    } else if (must_lead_move(group)) {
      begin_step(group, moves_[group]);
    } else {
      moves_.erase(group);
    }
  }
}

bool GroupMover::must_lead_move(GroupId group) const {
  const cluster::GroupPlacement& placed = placement_of(group);
  if (replicas_.running_service(group) == nullptr || placed.is_deleted()) {
    return false;
  }
  const consensus::CoreStatus status = node_.host().status(group);
  return status.role == consensus::Role::leader && (!placed.is_settled || !service::is_in_step(status, placed.wanted));
}

void GroupMover::begin_step(GroupId group, Move& move) {
  const cluster::GroupPlacement& placed = placement_of(group);
  const Term term = node_.host().status(group).term;
  if (move.epoch != placed.epoch || move.term != term) {
    move = {.epoch = placed.epoch, .term = term, .min_applied = replicas_.running_service(group)->status().applied};
  }
  move.has_step = true;
  const auto confirm_table = [this, group, &move](std::optional<ReplicaReports> reports) {
    move.reports = std::move(reports);
    node_.member_sync().members().confirm(step_deadline(context_),
                                          ResponseCallback::to<&GroupMover::on_table_confirmed>(this, group.value()));
  };
  if (is_part_of_removal(group)) {
    confirm_table(std::nullopt);
  } else {
    survey_.ask(group, placed.wanted.voters, confirm_table);
  }
}

/// True if the move only demotes a voter, or drops those that have left the cluster. That makes nothing worse, so it
/// waits for no state machine.
bool GroupMover::is_part_of_removal(GroupId group) const {
  const consensus::Membership present = node_.host().status(group).membership;
  const consensus::Membership& wanted = placement_of(group).wanted;
  std::vector<NodeId> remaining;
  std::ranges::set_intersection(present.voters, members().table().members(), std::back_inserter(remaining));
  return remaining == wanted.voters ||
         std::ranges::any_of(wanted.learners, [&](NodeId learner) { return demoted(present, learner) == wanted; });
}

bool GroupMover::can_serve(NodeId member, const Move& move) const {
  const group::NodeCondition* const condition = node_.host().conditions().find(member);
  if (condition != nullptr && condition->cannot_lead()) {
    return false;
  }
  if (!move.reports) {
    return true;
  }
  const auto report = move.reports->find(member);
  return report != move.reports->end() && report->second.is_running && report->second.applied >= move.min_applied;
}

bool GroupMover::may_continue(GroupId group, const service::Response& response) const {
  const Move& move = moves_.at(group);
  if (response.outcome != service::Outcome::ok || is_closed_ || !must_lead_move(group)) {
    return false;
  }
  // The response is stale if the placement or the leader has changed since the request.
  return placement_of(group).epoch == move.epoch && node_.host().status(group).term == move.term;
}

void GroupMover::on_table_confirmed(std::uint64_t id, const service::Response& response) {
  const GroupId group(id);
  if (!may_continue(group, response)) {
    on_step_ended(id, response);
    return;
  }
  Move& move = moves_.at(group);
  GroupService& service = *replicas_.running_service(group);
  node::MoveFacts facts = node::move_facts_of(node_.host().replica(group), LogIndex());
  facts.is_reported = true;  // a member is not wanted again before it has deleted its earlier replica
  // A removal may follow this placement in the cluster's log, although it was checked without it.
  const consensus::CoreStatus cluster = node_.member_sync().members().status();
  const auto cannot_serve = [&](NodeId member) {
    return !can_serve(member, move) || cluster.is_changing_members || !cluster.membership.contains(member);
  };
  std::erase_if(facts.ready, cannot_serve);
  std::erase_if(facts.in_repair, cannot_serve);
  const node::MoveStage stage = node::next_stage(facts, placement_of(group).wanted);
  if (std::holds_alternative<node::MoveIsDone>(stage)) {
    service.confirm(step_deadline(context_), ResponseCallback::to<&GroupMover::on_members_confirmed>(this, id));
    return;
  }
  const Instant now = context_.clock.now();
  if (const auto* const next = std::get_if<consensus::Membership>(&stage)) {
    service.reconfigure(*next);
  } else if (const NodeId* const successor = std::get_if<NodeId>(&stage); successor && now >= move.next_transfer) {
    move.next_transfer = now + 2 * context_.election_timeout;  // commands wait during an attempt
    node_.host().replica(group).transfer_leadership(*successor);
  }
  if (now >= move.next_raise) {
    move.next_raise = now + context_.election_timeout / 2;
    move.min_applied = service.status().applied;
  }
  on_step_ended(id, response);
}

void GroupMover::on_members_confirmed(std::uint64_t id, const service::Response& response) {
  const GroupId group(id);
  const cluster::GroupPlacement& placed = placement_of(group);
  if (may_continue(group, response) && service::is_in_step(node_.host().status(group), placed.wanted)) {
    settle(group);
  } else {
    on_step_ended(id, response);
  }
}

void GroupMover::settle(GroupId group) {
  members().change_placement(cluster::MemberTable::settling(group, moves_.at(group).epoch), step_deadline(context_),
                             ResponseCallback::to<&GroupMover::on_step_ended>(this, group.value()));
}

void GroupMover::on_step_ended(std::uint64_t group, const service::Response& /*response*/) {
  moves_.at(GroupId(group)).has_step = false;
  schedule_tick(step_interval(context_));
}

}  // namespace quorate::library
