#include "library/service/placement/group_admin.h"

#include <memory>
#include <set>

#include "library/service/member_options.h"
#include "library/service/placement/group_mover.h"
#include "library/state/group_number.h"

namespace quorate::library {
namespace {

using cluster::MemberTable;

v1::Error waiting_for(std::string reason) { return {v1::ErrorCode::not_done, std::move(reason)}; }

}  // namespace

GroupAdmin::GroupAdmin(node::Node& node, ReplicaSurvey& survey, Duration timeout)
    : node_(node),
      survey_(survey),
      calls_({.clock = node.context().clock,
              .loop = node.context().loop,
              .timeout = timeout,
              .sweep_interval = step_interval(node.context()),
              .max_calls = kMaxAtOnce},
             Calls::OnSweep::to<&GroupAdmin::on_sweep>(this)) {}

void GroupAdmin::place(v1::GroupNumber number, v1::Placement placement, Done<void> done) {
  std::set<std::string> names(placement.voters.begin(), placement.voters.end());
  names.insert(placement.learners.begin(), placement.learners.end());
  if (placement.voters.empty() || names.size() < placement.voters.size() + placement.learners.size()) {
    done(v1::Error{v1::ErrorCode::refused, "a Placement needs at least one voter, and may name each member only once"});
  } else {
    begin({Kind::place, number, std::move(placement)}, std::move(done));
  }
}

void GroupAdmin::remove(v1::GroupNumber number, Done<void> done) { begin({Kind::place, number}, std::move(done)); }

void GroupAdmin::cancel_move(v1::GroupNumber number, Done<void> done) {
  begin({Kind::cancel, number}, std::move(done));
}

void GroupAdmin::move_progress(v1::GroupNumber number, Done<v1::MoveProgress> done) {
  inspect(number, &GroupView::progress, std::move(done));
}

void GroupAdmin::plan_recovery(v1::GroupNumber number, Done<v1::RecoveryPlan> done) {
  inspect(number, &GroupView::plan, std::move(done));
}

void GroupAdmin::recover(const v1::RecoveryPlan& plan, Done<void> done) {
  begin({.kind = Kind::recover, .number = plan.group, .plan = plan.id}, std::move(done));
}

template <class T>
void GroupAdmin::inspect(v1::GroupNumber number, v1::Result<T> (GroupView::*evaluate)(const ReplicaReports&) const,
                         Done<T> done) {
  const auto value = std::make_shared<v1::Result<T>>(T());
  const auto keep = [=](const GroupView& group, const ReplicaReports& reports) { *value = (group.*evaluate)(reports); };
  begin({.kind = std::is_same_v<T, v1::RecoveryPlan> ? Kind::plan : Kind::progress, .number = number, .inspect = keep},
        [value, done = std::move(done)](v1::Result<void> ended) mutable { done(ended ? *value : ended.error()); });
}

void GroupAdmin::begin(State state, Done<void> done) {
  if (const Status checked = check_group_number(state.number); !checked) {
    done(public_error(checked.error()));
    return;
  }
  calls_.add(std::move(state), Instant::max(), std::move(done));
  calls_.sweep_at(node_.context().clock.now());
}

void GroupAdmin::on_sweep(std::uint64_t, Call& call, service::CallStatus status) {
  using service::CallStatus;
  v1::Result<void> result;
  if (status == CallStatus::stopped) {
    result = v1::Error{v1::ErrorCode::stopped, "the node has stopped"};
  } else if (status == CallStatus::rejected) {
    result = waiting_for(std::to_string(kMaxAtOnce) + " placements are already pending");
  } else {
    result = advance(call);
  }
  if (!result && status == CallStatus::pending && result.error().code == v1::ErrorCode::not_done) {
    return;
  }
  if (!result && (call.basis || result.error().code != v1::ErrorCode::refused)) {
    result =
        v1::Error{call.basis ? v1::ErrorCode::unknown : result.error().code,
                  "the call for group " + std::to_string(call.number) + " has not completed: " + result.error().text};
  }
  if (const auto active = active_calls_.find(call.number);
      active != active_calls_.end() && active->second == call.ticket) {
    active_calls_.erase(active);
  }
  calls_.pass(call.ticket, result);
}

v1::Result<void> GroupAdmin::advance(Call& call) {
  if (call.kind == Kind::place && active_calls_.try_emplace(call.number, call.ticket).first->second != call.ticket) {
    return waiting_for("an earlier call for it is still in progress");
  }
  if (!call.is_confirmed && !std::exchange(call.is_requesting, true)) {
    node_.member_sync().members().confirm(step_deadline(node_.context()),
                                          service::ResponseCallback::to<&GroupAdmin::on_response>(this, call.ticket));
  }
  if (!call.is_confirmed) {
    return waiting_for("no leader has responded");
  }
  const GroupView group(node_.member_group()->table(), call.number);
  if (group.table.urls().empty()) {  // a new cluster's table learns its members from the first publication
    return waiting_for("the cluster has not recorded its members yet");
  }
  switch (call.kind) {
    case Kind::place: return advance_placement(call, group);
    case Kind::cancel: return advance_cancellation(call, group);
    case Kind::recover: return advance_recovery(call, group);
    case Kind::progress:
    case Kind::plan: break;
  }
  const v1::Result<ReplicaReports> reports = take_reports(call, group);
  if (!reports) {
    return reports.error();
  }
  call.inspect(group, *reports);
  return {};
}

v1::Result<void> GroupAdmin::advance_cancellation(Call& call, const GroupView& group) {
  if (!call.basis) {
    if (!group.is_moving()) {  // an earlier call may be about to begin the move
      return v1::Error{active_calls_.contains(call.number) ? v1::ErrorCode::not_done : v1::ErrorCode::refused,
                       group_text(group.id) + " is not moving"};
    }
    call.placement = group.names_in(group.placed->before);
    calls_.for_each([&](Call& earlier) {  // a queued call must not begin the move again
      const bool is_earlier_placement =
          earlier.kind == Kind::place && earlier.number == call.number && earlier.ticket < call.ticket;
      if (is_earlier_placement && !earlier.basis) {
        earlier.basis = {group.id, group.epoch() - 1};
      }
    });
  }
  if (call.placement.voters.empty()) {
    return v1::Error{v1::ErrorCode::refused, group_text(group.id) + " has no earlier placement; use Node::place_group"};
  }
  return advance_placement(call, group);
}

v1::Result<void> GroupAdmin::advance_placement(Call& call, const GroupView& group) {
  const v1::Result<consensus::Membership> target = group.resolve(call.placement);
  if (!target) {
    return target.error();
  }
  const cluster::GroupPlacement* const placed = group.placed;
  const bool deletes = target->voters.empty();
  if (placed != nullptr && placed->is_lost()) {  // settling releases the copies
    return deletes ? propose(call, group, MemberTable::settling(group.id, group.epoch()))
                   : v1::Error{v1::ErrorCode::refused, group.whereabouts()};
  }
  if (placed != nullptr && placed->wanted == *target) {
    call.basis = {group.id, group.epoch() - 1};
    return placed->is_settled ? v1::Result<void>() : waiting_for("it is still moving; see Node::move_progress");
  }
  const bool is_overtaken =
      call.basis && (call.basis->first != group.id || (call.basis->second != group.epoch() && !deletes));
  if (is_overtaken) {
    return v1::Error{v1::ErrorCode::unknown, "its placement was changed by another call"};
  }
  if (group.is_deleted()) {
    if (!call.basis) {
      node_.context().notify({node::Severity::warning,
                              "a deleted group is created again, empty",
                              {{"group", std::to_string(group.id.value())}}});
    }
    return replace(call, group, {*target});
  }
  if (group.is_recovering() && !deletes) {
    return waiting_for("it is being recovered");
  }
  for (const NodeId member : target->all_nodes()) {
    if (placed != nullptr && placed->leaving.contains(member)) {
      return waiting_for("'" + group.name_of(member) + "' has not deleted its earlier replica yet");
    }
  }
  consensus::Membership before;
  if (placed == nullptr) {
    before = node_.member_sync().members().status().membership;
  } else if (placed->is_settled) {
    before = placed->wanted;
  } else {
    before = placed->before;
  }
  return propose(call, group, MemberTable::placing(group.id, group.epoch(), *target, before));
}

v1::Result<void> GroupAdmin::advance_recovery(Call& call, const GroupView& group) {
  if (group.follows_plan(call.plan)) {
    call.basis = {group.id, 0};
    return group.is_recovering() ? waiting_for("its source must open the group and copy its state; see its log")
                                 : v1::Result<void>();
  }
  const v1::Result<ReplicaReports> reports = take_reports(call, group);
  const v1::Result<v1::RecoveryPlan> plan = reports ? group.plan(*reports) : reports.error();
  if (!plan) {
    return plan.error();
  }
  if (plan->id != call.plan) {
    return v1::Error{v1::ErrorCode::refused, "the plan is out of date; call Node::plan_recovery again"};
  }
  const v1::Result<consensus::Membership> source = group.resolve({{plan->source}});
  if (!source) {
    return waiting_for("its source was removed during the survey");
  }
  const ReplicaReport& copy = reports->at(source->voters.front());
  return replace(call, group,
                 {.wanted = *source, .origin = copy.group, .origin_end = copy.last.index, .end = copy.log});
}

/// Repeats the survey until all connected members have responded, because any of them may have the most recent copy.
/// A query for the progress waits only half an election timeout for that.
v1::Result<ReplicaReports> GroupAdmin::take_reports(Call& call, const GroupView& group) {
  if (!call.reports && !std::exchange(call.is_requesting, true)) {
    survey_.ask(group.id, group.table.members(), [this, ticket = call.ticket](ReplicaReports reports) {
      if (Call* const asking = calls_.find(ticket)) {
        asking->is_requesting = false;
        asking->reports = std::move(reports);
      }
    });
  }
  const std::optional<ReplicaReports> reports = std::exchange(call.reports, std::nullopt);
  const node::NodeContext& context = node_.context();
  const bool needs_all = call.kind != Kind::progress || context.clock.now() < call.began + context.election_timeout / 2;
  const auto is_awaited = [&](NodeId member) {
    return !reports->contains(member) && node_.member_sync().members().is_linked(member);
  };
  if (!reports || (needs_all && std::ranges::any_of(group.table.members(), is_awaited))) {
    return waiting_for("a connected member has not responded");
  }
  return *reports;
}

v1::Error GroupAdmin::replace(Call& call, const GroupView& group, const cluster::GroupPlacement& first) {
  if (timeline_of(group.id) >= kLastTimeline) {
    return {v1::ErrorCode::refused,
            "a group can be recovered or created again only " + std::to_string(kLastTimeline) + " times"};
  }
  return propose(call, group, MemberTable::replacing(group.id, group.epoch(), successor_of(group.id), first));
}

v1::Error GroupAdmin::propose(Call& call, const GroupView& group, Buffer command) {
  if (!std::exchange(call.is_requesting, true)) {
    call.basis = {group.id, group.epoch()};
    node_.member_group()->change_placement(std::move(command), step_deadline(node_.context()),
                                           service::ResponseCallback::to<&GroupAdmin::on_response>(this, call.ticket));
  }
  return waiting_for("no leader has responded");
}

void GroupAdmin::on_response(std::uint64_t ticket, const service::Response& response) {
  if (Call* const call = calls_.find(ticket); call != nullptr) {
    call->is_requesting = false;
    if (response.outcome == service::Outcome::ok && !std::exchange(call->is_confirmed, true)) {
      calls_.sweep_at(node_.context().clock.now());
    }
  }
}

}  // namespace quorate::library
