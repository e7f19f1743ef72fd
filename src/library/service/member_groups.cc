#include "library/service/member_groups.h"

#include <algorithm>
#include <utility>

#include "base/injected_bug.h"
#include "library/service/member_options.h"
#include "node/member_group.h"

namespace quorate::library {
namespace {

v1::Error stopped_member_error() { return {v1::ErrorCode::stopped, "the node has stopped"}; }

}  // namespace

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
  return start_listed();
}

Status MemberGroups::start_listed() {
  for (const auto& [id, first_members] : node_.member_group()->listed_groups()) {
    const v1::GroupNumber number = number_of(id);
    Group& group = groups_[number];
    if (group.service != nullptr) {
      continue;
    }
    node::GroupSpec spec{.id = id, .first_members = first_members, .may_quiesce = config_.may_quiesce(number)};
    if (QUORATE_INJECTED_BUG(late_group_begins_with_founders)) {
      spec.first_members.reset();
    }
    group.service = GroupService::make(node_.group_context_of(spec), config_,
                                       {node_.environment().files, node_.environment().entropy,
                                        hooks_.workers_of(number), [this, number] { on_changed(number); }});
    QUORATE_TRY(node_.start_following_group(*this, spec, *group.service));
    ++replicas_;
  }
  return {};
}

/// Blocks removals while a new group may be starting. The leader's safety check sees only the groups whose replicas it
/// already runs. It would miss a group that was just registered, and that group may need the removed member.
std::optional<std::string> MemberGroups::needs(NodeId /*member*/) const {
  const node::MemberGroup& members = *node_.member_group();
  if (members.may_list_more() || replicas_ < members.listed_groups().size()) {
    return "a new group may be about to start";
  }
  return std::nullopt;
}

void MemberGroups::schedule_tick(Duration delay) {
  if (!is_stopped_) {
    timer_.arm_no_later_than(node_.context().clock.now() + delay);
  }
}

void MemberGroups::on_tick(std::uint64_t) {
  if (const Status started = start_listed(); !started) {
    node_.stop_with(started.error());
    return;
  }
  const Instant now = node_.context().clock.now();
  for (auto& [number, group] : groups_) {
    if (group.type && group.service != nullptr) {
      open_state_machine(number, *std::exchange(group.type, std::nullopt), [](const v1::Result<void>&) {});
    } else if (group.type && !std::exchange(group.is_being_listed, true)) {
      node_.member_group()->list_group(group_of(number), now + node_.context().election_timeout,
                                       service::ResponseCallback::to<&MemberGroups::on_listing_ended>(this, number));
    }
    if (group.type) {
      schedule_tick(node_.options().core.heartbeat_interval);
    }
  }
}

void MemberGroups::on_listing_ended(std::uint64_t number, const service::Response& /*response*/) {
  groups_.at(static_cast<v1::GroupNumber>(number)).is_being_listed = false;
}

// ---- state machines -------------------------------------------------------------------------------------

void MemberGroups::open_group(v1::GroupNumber number, v1::detail::StateMachineType type, Done<void> done) {
  if (const Status checked = check_group_number(number); is_stopped_ || !checked) {
    done(is_stopped_ ? stopped_member_error() : public_error(checked.error()));
    return;
  }
  Group& group = groups_[number];
  if (std::exchange(group.is_opened, true)) {
    done(group.failure.value_or(
        v1::Error{v1::ErrorCode::refused, "group " + std::to_string(number) + " is already open"}));
  } else if (group.service == nullptr) {
    group.type = std::move(type);
    schedule_tick(Duration());
    done({});
  } else {
    open_state_machine(number, std::move(type), std::move(done));
  }
}

void MemberGroups::open_state_machine(v1::GroupNumber number, v1::detail::StateMachineType type, Done<void> done) {
  auto on_any_worker = [this, number, &workers = hooks_.workers_of(number),
                        done = std::move(done)](v1::Result<void> opened) mutable {
    workers.post(Worker::loop, [this, number, opened] { on_state_machine_opened(number, opened); });
    done(std::move(opened));
  };
  groups_.at(number).service->open_state_machine(std::move(type), std::move(on_any_worker));
}

void MemberGroups::on_state_machine_opened(v1::GroupNumber number, const v1::Result<void>& opened) {
  Group& group = groups_.at(number);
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
                      runs              ? "the log is growing because a state machine is slower than its group"
                      : group.is_opened ? "the log is growing because a state machine is not running"
                                        : "the log is growing because a group was not opened on this member",
                      {{"group", std::to_string(group_of(number).value())}, {"entries", std::to_string(entries)}}});
    }
  }
  backlog_timer_.arm(context.clock.now() + kElectionTimeoutsBetweenWarnings * context.election_timeout);
}

void MemberGroups::on_changed(v1::GroupNumber number) {
  Group& group = groups_.at(number);
  if (group.has_state_machine) {
    report_stop(number);
    if (const NodeId leader = group.service->announced_leader();
        leader != std::exchange(group.reported_leader, leader)) {
      hooks_.on_leader(number, leader);
    }
  }
}

// ---- calls ----------------------------------------------------------------------------------------------

void MemberGroups::with_group(v1::GroupNumber number, std::size_t bytes, Done<GroupService*> call) {
  Group& group = groups_.at(number);
  if (is_stopped_ || node_.is_stopping() || group.failure) {
    call(group.failure.value_or(stopped_member_error()));
  } else if (group.has_state_machine) {
    call(group.service.get());
  } else if (held_.bytes() > config_.max_waiting_bytes) {
    call(v1::Error{v1::ErrorCode::not_done, "too many pending calls for a group that is starting"});
  } else {
    held_.add({number}, Instant::max(), std::move(call), bytes);
  }
}

void MemberGroups::release(std::uint64_t, HeldCalls::Call& call, service::CallStatus status) {
  const Group& group = groups_.at(call.group);
  if (status == service::CallStatus::stopped || group.failure) {
    held_.pass(call.ticket, group.failure.value_or(stopped_member_error()));
  } else if (group.has_state_machine) {
    held_.pass(call.ticket, group.service.get());
  } else if (status == service::CallStatus::timed_out) {
    const char* reason = group.type ? "its first start needs a majority that accepts this member; see Options::on_log"
                                    : "its state machine is loading";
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
  for (auto& [number, group] : groups_) {
    if (group.service != nullptr) {
      group.service->shut_down();
      on_changed(number);  // reports the end of its leadership
    }
  }
}

void MemberGroups::close() {
  backlog_timer_.cancel();
  is_stopped_ = true;
  timer_.cancel();
}

// ---- status ---------------------------------------------------------------------------------------------

std::vector<v1::GroupNumber> MemberGroups::opened() const {
  std::vector<v1::GroupNumber> numbers;
  for (const auto& [number, group] : groups_) {
    if (group.is_opened) {
      numbers.push_back(number);
    }
  }
  return numbers;
}

StateMachineStatus MemberGroups::state_machine_status(v1::GroupNumber number) const {
  const Group& group = groups_.at(number);
  StateMachineStatus status = group.service == nullptr ? StateMachineStatus() : group.service->status();
  status.stopped = status.stopped ? status.stopped : group.failure;
  return status;
}

consensus::CoreStatus MemberGroups::core_status(v1::GroupNumber number) const {
  return node_.host().has_group(group_of(number)) ? node_.host().status(group_of(number)) : consensus::CoreStatus();
}

health::ServiceReport MemberGroups::health() const {
  return {.start_hint = "the library", .recovery_advice = "create a new cluster from backups, with Node::restore"};
}

}  // namespace quorate::library
