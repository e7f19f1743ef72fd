#include "library/service/group_mover.h"

#include <algorithm>
#include <set>
#include <utility>

#include "base/injected_bug.h"
#include "consensus/contract/membership_codec.h"
#include "library/service/member_options.h"
#include "service/members/change_safety_checks.h"

namespace quorate::library {
namespace {

using node::GroupPlacement;
using node::MemberTable;
using service::ResponseCallback;

constexpr int kStepsPerElectionTimeout = 20;
constexpr int kElectionTimeoutsForAStep = 3;

v1::Error waiting_for(std::string reason) { return {v1::ErrorCode::not_done, std::move(reason)}; }

std::string name_in(const MemberTable& table, NodeId member) {
  return member_at(consensus::member_urls_from_text(member, table.urls().at(member).view()).urls).name;
}

}  // namespace

GroupMover::GroupMover(node::Node& node, const LocalReplicas& replicas, Duration timeout)
    : node_(node),
      replicas_(replicas),
      calls_({.clock = node.context().clock,
              .loop = node.context().loop,
              .timeout = timeout,
              .sweep_interval = node.context().election_timeout / kStepsPerElectionTimeout,
              .max_calls = kMaxAtOnce},
             Calls::OnSweep::to<&GroupMover::on_sweep>(this)) {}

Instant GroupMover::step_deadline() const {
  return node_.context().clock.now() + kElectionTimeoutsForAStep * node_.context().election_timeout;
}

void GroupMover::close() {
  is_closed_ = true;
  timer_.cancel();
}

v1::Placement GroupMover::names_in(const consensus::Membership& members) const {
  v1::Placement names;
  for (const NodeId member : members.all_nodes()) {
    (members.is_voter(member) ? names.voters : names.learners).push_back(name_in(this->members().table(), member));
  }
  std::ranges::sort(names.voters);
  std::ranges::sort(names.learners);
  return names;
}

std::optional<std::string> GroupMover::needs(NodeId member) const {
  const auto remains = [&](NodeId voter) { return voter != member && node_.member_sync().members().is_linked(voter); };
  for (const auto& [group, placed] : members().table().placements()) {
    if (placed.is_host(member) && !placed.is_settled) {
      return group_text(group) + " is moving";
    }
    const auto remaining = static_cast<std::size_t>(std::ranges::count_if(placed.wanted.voters, remains));
    if (placed.wanted.is_voter(member) && remaining <= placed.wanted.voters.size() / 2) {
      return group_text(group) + " would have no reachable majority; move it first, or delete it if it is lost";
    }
  }
  return std::nullopt;
}

// ---- the user's calls -----------------------------------------------------------------------------------

void GroupMover::place(v1::GroupNumber number, v1::Placement placement, Done<void> done) {
  std::set<std::string> names(placement.voters.begin(), placement.voters.end());
  names.insert(placement.learners.begin(), placement.learners.end());
  if (placement.voters.empty() || names.size() < placement.voters.size() + placement.learners.size()) {
    done(v1::Error{v1::ErrorCode::refused, "a Placement needs at least one voter, and may name each member only once"});
  } else {
    begin(number, std::move(placement), std::move(done));
  }
}

void GroupMover::begin(v1::GroupNumber number, v1::Placement placement, Done<void> done) {
  if (const Status checked = check_group_number(number); !checked) {
    done(public_error(checked.error()));
    return;
  }
  calls_.add({group_of(number), std::move(placement)}, Instant::max(), std::move(done));
  calls_.sweep_at(node_.context().clock.now());
}

void GroupMover::on_sweep(std::uint64_t, Calls::Call& call, service::CallStatus status) {
  using service::CallStatus;
  v1::Result<void> result = status == CallStatus::stopped ? v1::Error{v1::ErrorCode::stopped, "the node has stopped"}
                            : status == CallStatus::rejected
                                ? waiting_for(std::to_string(kMaxAtOnce) + " placements are already pending")
                                : advance(call);
  const bool has_not_ended = !result && result.error().code != v1::ErrorCode::refused;
  if (has_not_ended && status == CallStatus::pending && result.error().code == v1::ErrorCode::not_done) {
    return;
  }
  if (has_not_ended) {
    result = v1::Error{call.may_have_happened ? v1::ErrorCode::unknown : result.error().code,
                       "the change of " + group_text(call.group) + " has not completed: " + result.error().text};
  }
  if (const auto active = active_calls_.find(call.group);
      active != active_calls_.end() && active->second == call.ticket) {
    active_calls_.erase(active);
  }
  calls_.pass(call.ticket, result);
}

v1::Result<void> GroupMover::advance(Calls::Call& call) {
  const auto to_call = ResponseCallback::to<&GroupMover::on_call_response>(this, call.ticket);
  if (active_calls_.try_emplace(call.group, call.ticket).first->second != call.ticket) {
    return waiting_for("an earlier call for it is still in progress");
  }
  if (!call.is_confirmed && !std::exchange(call.is_requesting, true)) {
    node_.member_sync().members().confirm(step_deadline(), to_call);
  }
  if (!call.is_confirmed) {
    return waiting_for("no leader has responded");
  }
  if (members().table().version() < node::MemberGroup::kPlacementVersion) {
    return waiting_for("it needs every member to have started once, and none with Quorate 0.3 or older");
  }
  const v1::Result<consensus::Membership> target = resolve(call.placement);
  if (!target) {
    return v1::Error{call.may_have_happened ? v1::ErrorCode::unknown : v1::ErrorCode::refused, target.error().text};
  }
  const GroupPlacement* const placed = members().table().placement_of(call.group);
  if (placed != nullptr && placed->wanted == *target) {
    call.may_have_happened = true;
    call.epoch = placed->epoch - 1;
    return placed->is_settled ? v1::Result<void>() : waiting_for("it is still moving");
  }
  if (placed != nullptr && placed->is_deleted()) {
    return v1::Error{v1::ErrorCode::refused, group_text(call.group) + " was deleted"};
  }
  const std::uint64_t epoch = placed == nullptr ? 0 : placed->epoch;
  if (call.epoch.value_or(epoch) != epoch && !target->voters.empty()) {
    return v1::Error{v1::ErrorCode::unknown, "its placement was changed by another call"};
  }
  for (const NodeId member : target->all_nodes()) {
    if (placed != nullptr && placed->leaving.contains(member)) {
      return waiting_for("'" + name_in(members().table(), member) + "' has not deleted its earlier replica yet");
    }
  }
  if (!std::exchange(call.is_requesting, true)) {
    call.may_have_happened = true;
    call.epoch = epoch;
    members().change_placement(MemberTable::placing(call.group, epoch, *target), step_deadline(), to_call);
  }
  return waiting_for("no leader has responded");
}

v1::Result<consensus::Membership> GroupMover::resolve(const v1::Placement& placement) const {
  std::map<std::string, NodeId> ids;
  for (const NodeId member : members().table().members()) {
    ids.emplace(name_in(members().table(), member), member);
  }
  consensus::Membership target;
  for (const auto& [names, nodes] :
       {std::pair(&placement.voters, &target.voters), std::pair(&placement.learners, &target.learners)}) {
    for (const std::string& name : *names) {
      if (!ids.contains(name)) {
        return v1::Error{v1::ErrorCode::refused, "the cluster has no member '" + name + "'"};
      }
      nodes->push_back(ids.at(name));
    }
    std::ranges::sort(*nodes);
  }
  return target;
}

void GroupMover::on_call_response(std::uint64_t ticket, const service::Response& response) {
  if (Calls::Call* const call = calls_.find(ticket); call != nullptr) {
    call->is_requesting = false;
    if (response.outcome == service::Outcome::ok && !std::exchange(call->is_confirmed, true)) {
      calls_.sweep_at(node_.context().clock.now());
    }
  }
}

// ---- the steps of the hosts -----------------------------------------------------------------------------

void GroupMover::schedule_tick(Duration delay) {
  if (!is_closed_) {
    timer_.arm_no_later_than(node_.context().clock.now() + delay);
  }
}

void GroupMover::on_tick(std::uint64_t) {
  const NodeId self = node_.identity().self;
  for (const auto& [group, placed] : members().table().placements()) {
    const bool has_left = placed.leaving.contains(self) && !replicas_.has_data(group);
    if ((!has_left && !must_lead_move(group, placed)) || !steps_.try_emplace(group, placed.epoch).second) {
      continue;
    }
    if (has_left) {
      members().change_placement(MemberTable::releasing(group, placed.epoch, self), step_deadline(),
                                 ResponseCallback::to<&GroupMover::on_step_ended>(this, group.value()));
    } else {  // the ReadIndex keeps a leader with an old table from bringing back former hosts
      node_.member_sync().members().confirm(step_deadline(),
                                            ResponseCallback::to<&GroupMover::on_confirmed>(this, group.value()));
    }
  }
}

bool GroupMover::must_lead_move(GroupId group, const GroupPlacement& placed) const {
  if (replicas_.running_service(group) == nullptr || placed.is_deleted()) {
    return false;
  }
  const consensus::CoreStatus status = node_.host().status(group);
  return status.role == consensus::Role::leader && (!placed.is_settled || !service::is_in_step(status, placed.wanted));
}

void GroupMover::on_confirmed(std::uint64_t id, const service::Response& response) {
  const GroupId group(id);
  const GroupPlacement& placed = *members().table().placement_of(group);
  if (response.outcome != service::Outcome::ok || is_closed_ || !must_lead_move(group, placed)) {
    on_step_ended(id, response);
    return;
  }
  steps_[group] = placed.epoch;
  replicas_.running_service(group)->change_members(
      {.kind = service::MemberChange::Kind::follow, .voters = placed.wanted.voters, .learners = placed.wanted.learners},
      step_deadline(), ResponseCallback::to<&GroupMover::on_followed>(this, id));
}

/// A successful membership change ends with a ReadIndex, even if it has changed nothing.
void GroupMover::on_followed(std::uint64_t id, const service::Response& response) {
  const GroupId group(id);
  const GroupPlacement& placed = *members().table().placement_of(group);
  if (response.outcome == service::Outcome::ok && !is_closed_ && must_lead_move(group, placed) &&
      placed.epoch == steps_.at(group) &&
      (service::is_in_step(node_.host().status(group), placed.wanted) ||
       QUORATE_INJECTED_BUG(library_group_settles_early))) {
    members().change_placement(MemberTable::settling(group, placed.epoch), step_deadline(),
                               ResponseCallback::to<&GroupMover::on_step_ended>(this, id));
  } else {
    on_step_ended(id, response);
  }
}

void GroupMover::on_step_ended(std::uint64_t group, const service::Response& /*response*/) {
  steps_.erase(GroupId(group));
  schedule_tick(node_.context().election_timeout / kStepsPerElectionTimeout);
}

}  // namespace quorate::library
