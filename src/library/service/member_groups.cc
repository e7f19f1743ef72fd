#include "library/service/member_groups.h"

#include <algorithm>
#include <utility>

#include "base/injected_bug.h"
#include "base/text.h"
#include "library/service/member_options.h"
#include "library/state/group_files.h"

namespace quorate::library {

MemberGroups::MemberGroups(node::Node& node, GroupConfig config, Hooks hooks)
    : node_(node),
      config_(std::move(config)),
      hooks_(std::move(hooks)),
      held_({.clock = node.context().clock,
             .loop = node.context().loop,
             .timeout = config_.timeout,
             .sweep_interval = node.options().core.heartbeat_interval},
            HeldCalls::OnSweep::to<&MemberGroups::release>(this)) {}

// ---- replicas -------------------------------------------------------------------------------------------

Status MemberGroups::open() {
  node_.member_group()->watch([this] { schedule_tick(Duration()); });
  report_backlogs(0);
  for (const GroupId id : node_.host().retired_groups()) {  // a crash may have interrupted the deletion of its files
    QUORATE_TRY(GroupFiles(id, config_.files, node_.environment().files).remove_all());
  }
  return sync_replicas();
}

void MemberGroups::start(const std::function<void()>& ready) {
  is_table_current_ = true;
  schedule_tick(Duration());
  ready();
}

Status MemberGroups::sync_replicas() {
  const std::vector<GroupId> in_log = node_.host().absent_groups();
  // A removed member keeps its data, and its votes for as long as it runs.
  const bool may_delete = is_table_current_ && table().published().contains(node_.identity().self);
  for (const auto& [id, first_members] : table().groups()) {
    const v1::GroupNumber number = number_of(id);
    Group& group = groups_[number];
    if (group.service == nullptr && (is_hosted(number) || std::ranges::binary_search(in_log, id))) {
      QUORATE_TRY(start_replica(id, first_members));
    }
    if (table().placement_of(id) != nullptr && std::exchange(group.is_following, false)) {
      node_.stop_following(id);
    }
    if (running_service(id) != nullptr && !is_hosted(number) && may_delete) {
      QUORATE_TRY(retire_replica(number));
    }
  }
  return {};
}

Status MemberGroups::start_replica(GroupId id, const consensus::Membership& first_members) {
  const v1::GroupNumber number = number_of(id);
  Group& group = groups_.at(number);
  node::GroupSpec spec{
      .id = id, .first_members = first_members, .may_quiesce = config_.may_quiesce(number), .may_omit_members = true};
  if (QUORATE_INJECTED_BUG(late_group_begins_with_founders) || first_members.voters.empty()) {
    spec.first_members.reset();
  }
  service::GroupContext context = node_.group_context_of(spec);
  context.config.first_sequence = QUORATE_INJECTED_BUG(library_reuses_request_numbers) ? 0 : group.last_sequence;
  group.service = GroupService::make(context, config_,
                                     {node_.environment().files, node_.environment().entropy, hooks_.workers_of(number),
                                      [this, number] { on_changed(number); }});
  group.is_following = true;
  return node_.start_following_group(*this, spec, *group.service);
}

Status MemberGroups::retire_replica(v1::GroupNumber number) {
  Group& group = groups_.at(number);
  group.is_retiring = true;
  group.has_state_machine = false;
  group.failure.reset();
  group.service->stop_serving(*refusal_of(number));
  if (!std::exchange(group.reported_leader, NodeId()).is_none()) {
    hooks_.on_leader(number, NodeId());
  }
  return node_.retire_group(group_of(number), Callback<>::to<&MemberGroups::on_retired>(this, number));
}

void MemberGroups::on_retired(std::uint64_t number) {
  Group& group = groups_.at(static_cast<v1::GroupNumber>(number));
  group.service->erase([this, &group, id = group_of(static_cast<v1::GroupNumber>(number))] {
    group.last_sequence = std::exchange(group.service, nullptr)->last_sequence();
    group.is_retiring = group.is_opening = group.has_reported_stop = false;
    node_.context().notify(
        {.message = "the files of a group were deleted", .fields = {{"group", std::to_string(id.value())}}});
    schedule_tick(Duration());
  });
}

GroupService* MemberGroups::running_service(GroupId id) const {
  const auto found = groups_.find(number_of(id));
  return found == groups_.end() || found->second.is_retiring ? nullptr : found->second.service.get();
}

bool MemberGroups::has_data(GroupId id) const {
  const auto found = groups_.find(number_of(id));
  return !is_table_current_ || found == groups_.end() || found->second.service != nullptr;
}

bool MemberGroups::has_all_groups() const {
  return std::ranges::all_of(table().groups(), [this](const auto& listed) {
    return !is_hosted(number_of(listed.first)) || running_service(listed.first) != nullptr;
  });
}

/// Blocks removals while a new group may be starting. The leader's safety check sees only the groups whose replicas it
/// already runs. It would miss a group that was just registered, and that group may need the removed member.
std::optional<std::string> MemberGroups::needs(NodeId member) const {
  const auto lacks_replica = [this](const auto& listed) {
    return table().placement_of(listed.first) == nullptr && running_service(listed.first) == nullptr;
  };
  if (node_.member_group()->may_list_more() || std::ranges::any_of(table().groups(), lacks_replica)) {
    return "a new group may be about to start";
  }
  return mover_.needs(member);
}

std::vector<std::string> MemberGroups::awaited_founders() const {
  std::vector<std::string> names;
  if (table().groups().empty() && !config_.bootstraps_with_majority) {
    for (const NodeId voter : node_.member_sync().members().status().membership.voters) {
      if (!table().published().contains(voter)) {
        names.push_back(node_.name_of(voter));
      }
    }
  }
  return names;
}

void MemberGroups::schedule_tick(Duration delay) {
  if (!is_stopped_) {
    timer_.arm_no_later_than(node_.context().clock.now() + delay);
  }
}

void MemberGroups::on_tick(std::uint64_t) {
  if (const Status synced = sync_replicas(); !synced) {
    node_.stop_with(synced.error());
    return;
  }
  const Instant deadline = node_.context().clock.now() + node_.context().election_timeout;
  const bool is_founded = awaited_founders().empty();
  for (auto& [number, group] : groups_) {
    if (group.type && !group.is_opening && running_service(group_of(number)) != nullptr) {
      open_state_machine(number, [](const v1::Result<void>&) {});
    } else if (group.type && !table().groups().contains(group_of(number))) {
      if (is_founded && !std::exchange(group.is_being_listed, true)) {
        node_.member_group()->list_group(group_of(number), deadline,
                                         service::ResponseCallback::to<&MemberGroups::on_listing_ended>(this, number));
      }
      schedule_tick(node_.options().core.heartbeat_interval);
    }
  }
  held_.sweep();
  mover_.on_changed();
}

void MemberGroups::on_listing_ended(std::uint64_t number, const service::Response& /*response*/) {
  groups_.at(static_cast<v1::GroupNumber>(number)).is_being_listed = false;
}

// ---- state machines -------------------------------------------------------------------------------------

void MemberGroups::open_group(v1::GroupNumber number, v1::detail::StateMachineType type, Done<void> done) {
  if (const Status checked = check_group_number(number); is_stopped_ || !checked) {
    done(is_stopped_ ? stop_reason_ : public_error(checked.error()));
    return;
  }
  Group& group = groups_[number];
  if (group.type) {
    done(group.failure.value_or(
        v1::Error{v1::ErrorCode::refused, "group " + std::to_string(number) + " is already open"}));
    return;
  }
  group.type = std::move(type);
  if (running_service(group_of(number)) == nullptr || !is_hosted(number)) {
    schedule_tick(Duration());
    done({});
    return;
  }
  open_state_machine(number, [&group, done = std::move(done)](const v1::Result<void>& opened) mutable {
    done(group.is_retiring ? v1::Result<void>() : opened);  // a group that has moved away meanwhile stays open
  });
}

void MemberGroups::open_state_machine(v1::GroupNumber number, Done<void> done) {
  auto on_any_worker = [this, number, &workers = hooks_.workers_of(number),
                        done = std::move(done)](v1::Result<void> opened) mutable {
    workers.post(Worker::loop, [this, number, opened] { on_state_machine_opened(number, opened); });
    done(std::move(opened));
  };
  Group& group = groups_.at(number);
  group.is_opening = true;
  group.service->open_state_machine(*group.type, std::move(on_any_worker));
}

void MemberGroups::on_state_machine_opened(v1::GroupNumber number, const v1::Result<void>& opened) {
  Group& group = groups_.at(number);
  if (group.is_retiring) {
    return;
  }
  if (opened) {
    group.has_state_machine = true;
    on_changed(number);
  } else {
    group.failure = {v1::ErrorCode::stopped, opened.error().text};
    report_stop(number);
  }
  held_.sweep();
}

void MemberGroups::report_stop(v1::GroupNumber number) {
  const std::optional<v1::Error> stopped = state_machine_status(number).stopped;
  if (stopped && !is_stopped_ && !std::exchange(groups_.at(number).has_reported_stop, true)) {
    node_.context().notify({node::Severity::error,
                            "a group has stopped on this member",
                            {{"group", std::to_string(group_of(number).value())}, {"why", stopped->text}}});
  }
}

std::uint64_t MemberGroups::backlog(v1::GroupNumber number) const {
  if (!node_.host().has_group(group_of(number))) {
    return 0;
  }
  const group::Replica& replica = node_.host().replica(group_of(number));
  return replica.committed().value() - replica.applied().value();
}

/// Warns if a state machine is far behind its log. The log then keeps growing, because it must retain all unapplied
/// entries, and the other members do not slow down for this one.
void MemberGroups::report_backlogs(std::uint64_t) {
  constexpr std::uint64_t kManyEntries = 10'000;
  constexpr int kElectionTimeoutsBetweenWarnings = 60;
  const node::NodeContext& context = node_.context();
  for (const auto& [number, group] : groups_) {
    const bool runs = group.has_state_machine && !state_machine_status(number).stopped;
    if (const std::uint64_t entries = backlog(number); entries >= (runs ? kManyEntries : 1)) {
      context.notify({node::Severity::warning,
                      runs         ? "the log is growing because a state machine is slower than its group"
                      : group.type ? "the log is growing because a state machine is not running"
                                   : "the log is growing because a group was not opened on this member",
                      {{"group", std::to_string(group_of(number).value())}, {"entries", std::to_string(entries)}}});
    }
  }
  backlog_timer_.arm(context.clock.now() + kElectionTimeoutsBetweenWarnings * context.election_timeout);
}

void MemberGroups::on_changed(v1::GroupNumber number) {
  Group& group = groups_.at(number);
  if (!group.is_following) {
    mover_.on_changed();
  }
  if (group.has_state_machine) {
    report_stop(number);
    if (const NodeId leader = group.service->announced_leader();
        leader != std::exchange(group.reported_leader, leader)) {
      hooks_.on_leader(number, leader);
    }
  }
}

// ---- calls ----------------------------------------------------------------------------------------------

std::optional<v1::Error> MemberGroups::refusal_of(v1::GroupNumber number) const {
  if (is_hosted(number)) {
    return groups_.at(number).failure;
  }
  const v1::Placement placed = *placement_of(number);
  return v1::Error{v1::ErrorCode::stopped,
                   group_text(group_of(number)) +
                       (placed.voters.empty() ? " was deleted"
                                              : " is not placed on this member, but on " + join(placed.voters, ", "))};
}

void MemberGroups::with_group(v1::GroupNumber number, std::size_t bytes, Done<GroupService*> call) {
  Group& group = groups_.at(number);
  if (is_stopped_ || node_.is_stopping()) {
    call(group.failure.value_or(stop_reason_));
  } else if (group.has_state_machine) {
    call(group.service.get());
  } else if (std::optional<v1::Error> refusal = refusal_of(number)) {
    call(std::move(*refusal));
  } else if (held_.bytes() > config_.max_waiting_bytes) {
    call(v1::Error{v1::ErrorCode::not_done, "too many pending calls for a group that is starting"});
  } else {
    held_.add({number}, Instant::max(), std::move(call), bytes);
  }
}

void MemberGroups::release(std::uint64_t, HeldCalls::Call& call, service::CallStatus status) {
  const Group& group = groups_.at(call.group);
  if (const std::optional<v1::Error> refusal = refusal_of(call.group);
      refusal || status == service::CallStatus::stopped) {
    held_.pass(call.ticket, refusal.value_or(stop_reason_));
  } else if (group.has_state_machine) {
    held_.pass(call.ticket, group.service.get());
  } else if (status == service::CallStatus::timed_out) {
    const std::string awaited = join(awaited_founders(), ", ");
    const std::string reason = group.service != nullptr ? "its state machine is loading"
                               : awaited.empty()
                                   ? "its first start needs a majority that accepts this member; see Options::on_log"
                                   : "a new cluster waits for all initial members, unless "
                                     "Options::bootstrap_with_majority is set; not known to have started: " +
                                         awaited;
    held_.pass(call.ticket, v1::Error{v1::ErrorCode::not_done,
                                      "group " + std::to_string(call.group) + " has not started in time: " + reason});
  }
}

bool MemberGroups::has_pending_requests() const {
  return std::ranges::any_of(
      groups_, [](const auto& one) { return one.second.has_state_machine && one.second.service->pending() > 0; });
}

void MemberGroups::shut_down() {
  close();
  held_.shut_down();
  mover_.shut_down();
  for (auto& [number, group] : groups_) {
    if (group.service != nullptr) {
      group.service->stop_serving(stop_reason_);
      on_changed(number);  // reports the end of its leadership
    }
  }
}

void MemberGroups::close() {
  backlog_timer_.cancel();
  is_stopped_ = true;
  timer_.cancel();
  mover_.close();
}

// ---- status ---------------------------------------------------------------------------------------------

std::vector<v1::GroupNumber> MemberGroups::opened() const {
  std::vector<v1::GroupNumber> numbers;
  for (const auto& [number, group] : groups_) {
    if (group.type) {
      numbers.push_back(number);
    }
  }
  return numbers;
}

StateMachineStatus MemberGroups::state_machine_status(v1::GroupNumber number) const {
  const Group& group = groups_.at(number);
  const GroupService* const service = running_service(group_of(number));
  StateMachineStatus status = service == nullptr ? StateMachineStatus() : service->status();
  status.stopped = status.stopped ? status.stopped : group.failure;
  return status;
}

bool MemberGroups::has_stopped_state_machine() const {
  return std::ranges::any_of(groups_,
                             [this](const auto& one) { return state_machine_status(one.first).stopped.has_value(); });
}

bool MemberGroups::is_hosted(v1::GroupNumber number) const {
  const node::GroupPlacement* const placed = table().placement_of(group_of(number));
  return placed == nullptr || placed->is_host(node_.identity().self);
}

std::optional<v1::Placement> MemberGroups::placement_of(v1::GroupNumber number) const {
  const node::GroupPlacement* const placed = table().placement_of(group_of(number));
  return placed == nullptr ? std::nullopt : std::optional(mover_.names_in(placed->wanted));
}

consensus::CoreStatus MemberGroups::core_status(v1::GroupNumber number) const {
  return node_.host().has_group(group_of(number)) ? node_.host().status(group_of(number)) : consensus::CoreStatus();
}

health::ServiceReport MemberGroups::health() const {
  return {.start_hint = "the library", .recovery_advice = "create a new cluster from backups, with Node::restore"};
}

}  // namespace quorate::library
