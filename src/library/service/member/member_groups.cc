#include "library/service/member/member_groups.h"

#include <algorithm>
#include <atomic>
#include <utility>

#include "base/text.h"
#include "library/service/member_options.h"

namespace quorate::library {

MemberGroups::MemberGroups(node::Node& node, GroupConfig config, Hooks hooks)
    : node_(node),
      config_(std::move(config)),
      hooks_(std::move(hooks)),
      hosted_(node, *this, config_,
              {.workers_of = [this](v1::GroupNumber number) -> Workers& { return hooks_.workers_of(number); },
               .is_on_disk = [this](v1::GroupNumber number) { return groups_.at(number).type.is_on_disk; },
               .on_changed = [this](GroupId id) { on_changed(id); },
               .schedule_tick = [this](Duration delay) { schedule_tick(delay); }}),
      held_({.clock = node.context().clock,
             .loop = node.context().loop,
             .sweep_interval = node.options().core.heartbeat_interval},
            HeldCalls::OnSweep::to<&MemberGroups::release>(this)) {}

Status MemberGroups::open() {
  node_.member_group()->watch([this] { schedule_tick(Duration()); });
  versions_.serve();
  survey_.serve();
  report_problems(0);
  return hosted_.open();
}

void MemberGroups::start(const std::function<void()>& ready) {
  hosted_.on_table_current();
  held_.sweep();  // before a later call can overtake them
  schedule_tick(Duration());
  ready();
}

// ---- replicas that are set aside ------------------------------------------------------------------------

v1::Result<GroupId> MemberGroups::set_aside_timeline_of(v1::GroupNumber number) const {
  if (is_stopped_) {
    return stop_reason_;
  }
  return hosted_.set_aside_timeline_of(number);
}

void MemberGroups::backup_set_aside(v1::GroupNumber number, v1::Path file, Done<std::uint64_t> done) {
  const v1::Result<GroupId> id = set_aside_timeline_of(number);
  if (!id) {
    done(id.error());
  } else if (!groups_.contains(number)) {
    done(v1::Error{v1::ErrorCode::refused, "open " + group_text(*id) + " with Node::group first"});
  } else if (view_of(number).is_host(node_.identity().self)) {  // a group has one state machine at a time
    done(v1::Error{v1::ErrorCode::refused, "move the new timeline of " + group_text(*id) + " off this member first"});
  } else if (copy_backups_.contains(*id)) {
    done(v1::Error{v1::ErrorCode::not_done, "an earlier call is still in progress"});
  } else {
    hosted_.running_service(*id)->seal();
    copy_backups_.emplace(*id, CopyBackup{std::move(file), std::move(done)});
    schedule_tick(Duration());
  }
}

void MemberGroups::advance_copy_backups() {
  for (auto at = copy_backups_.begin(); at != copy_backups_.end();) {
    const auto next = std::next(at);
    const GroupId id = at->first;
    GroupService* const service = is_stopped_ ? nullptr : hosted_.running_service(id);
    if (service == nullptr) {
      copy_backups_.extract(at).mapped().done(v1::Error{v1::ErrorCode::stopped, "the replica has stopped"});
    } else if (const auto failure =
                   hosted_.replica_of(id).failure ? hosted_.replica_of(id).failure : service->status().stopped) {
      copy_backups_.extract(at).mapped().done(*failure);
    } else if (hosted_.replica_of(id).machine == Replica::Machine::closed) {
      open_state_machine(id, [](const v1::Result<void>&) {});
    } else if (service->replay_log()) {
      CopyBackup backup = std::move(copy_backups_.extract(at).mapped());
      service->backup_copy(std::move(backup.file), std::move(backup.done));
    }
    at = next;
  }
  if (!copy_backups_.empty()) {
    schedule_tick(node_.options().core.heartbeat_interval);
  }
}

v1::Result<void> MemberGroups::delete_set_aside(v1::GroupNumber number) {
  const v1::Result<GroupId> id = set_aside_timeline_of(number);
  if (!id) {
    return id.error();
  }
  return hosted_.delete_set_aside(*id);
}

// ---- lookups --------------------------------------------------------------------------------------------

bool MemberGroups::has_all_groups() const {
  return std::ranges::all_of(table().groups(), [this](const auto& listed) {
    const GroupView group = view_of(number_of(listed.first));
    return !group.is_host(node_.identity().self) || hosted_.running_service(group.id) != nullptr;
  });
}

/// Blocks removals while a new group may be starting. The leader's safety check sees only the groups whose replicas it
/// already runs. It would miss a group that was just registered, and that group may need the removed member.
std::optional<std::string> MemberGroups::needs(NodeId member) const {
  const auto lacks_replica = [this](const auto& listed) {
    return table().placement_of(listed.first) == nullptr && hosted_.running_service(listed.first) == nullptr;
  };
  if (node_.member_group()->may_list_more() || std::ranges::any_of(table().groups(), lacks_replica)) {
    return "a new group may be about to start";
  }
  return mover_.needs(member);
}

/// The status would not be enough. After a restart, a state machine runs until it reaches the entry that stops it. A
/// local read waits for that replay.
node::StateMachineProbes MemberGroups::probe_state_machines() {
  node::StateMachineProbes probes;
  for (const v1::GroupNumber number : opened()) {
    const GroupView group = view_of(number);
    if (hosted_.running_service(group.id) == nullptr) {
      continue;
    }
    const auto has_responded = std::make_shared<std::atomic<bool>>(false);
    probes[group.id] = [has_responded] { return has_responded->load(); };
    if (GroupService* const service = serving(number)) {
      const auto done = [has_responded](const v1::Result<void>& read) { *has_responded = static_cast<bool>(read); };
      service->query(std::make_unique<Barrier>(done), ReadKind::local);
    }
  }
  return probes;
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
  if (const Status synced = hosted_.reconcile_all(); !synced) {
    node_.stop_with(synced.error());
    return;
  }
  for (const GroupId id : replicas_.groups()) {
    if (hosted_.replica_of(id).machine == Replica::Machine::closed && hosted_.running_service(id) &&
        groups_.contains(number_of(id))) {
      // A replaced timeline needs its state machine only to seed the new one.
      const GroupView group = view_of(number_of(id));
      const auto seeds_new_timeline = [&] {
        return group.placed->origin == id && group.is_host(node_.identity().self) && !hosted_.running_service(group.id);
      };
      if (group.id == id || seeds_new_timeline()) {
        open_state_machine(id, [](const v1::Result<void>&) {});
      }
    }
  }
  const Instant deadline = node_.context().clock.now() + node_.context().election_timeout;
  const bool is_founded = awaited_founders().empty();
  for (auto& [number, group] : groups_) {
    report_leader(number);
    if (!table().groups().contains(group_of(number))) {
      if (is_founded && !std::exchange(group.is_being_listed, true)) {
        node_.member_group()->list_group(group_of(number), deadline,
                                         service::ResponseCallback::to<&MemberGroups::on_listing_ended>(this, number));
      }
      schedule_tick(node_.options().core.heartbeat_interval);
    }
  }
  advance_copy_backups();
  held_.sweep();
  mover_.on_changed();
  hooks_.on_members();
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
  if (!groups_.try_emplace(number, Group{std::move(type)}).second) {
    done(replica_of(number).failure.value_or(
        v1::Error{v1::ErrorCode::refused, "group " + std::to_string(number) + " is already open"}));
    return;
  }
  versions_.allow(number, groups_.at(number).type.allowed_version());
  const GroupView group = view_of(number);
  if (hosted_.running_service(group.id) == nullptr || !group.is_host(node_.identity().self)) {
    schedule_tick(Duration());
    done({});
    return;
  }
  open_state_machine(group.id, [this, id = group.id, done = std::move(done)](const v1::Result<void>& opened) mutable {
    // A group that has moved away stays open.
    done(hosted_.running_service(id) == nullptr ? v1::Result<void>() : opened);
  });
}

void MemberGroups::open_state_machine(GroupId id, Done<void> done) {
  auto on_any_worker = [this, id, &workers = hooks_.workers_of(number_of(id)),
                        done = std::move(done)](v1::Result<void> opened) mutable {
    workers.post(Worker::loop, [this, id, opened] { on_state_machine_opened(id, opened); });
    done(std::move(opened));
  };
  Replica& replica = *replicas_.running(id);
  replica.machine = Replica::Machine::loading;
  replica.service->open_state_machine(groups_.at(number_of(id)).type, std::move(on_any_worker));
}

void MemberGroups::on_state_machine_opened(GroupId id, const v1::Result<void>& opened) {
  if (hosted_.running_service(id) == nullptr) {
    return;
  }
  if (opened) {
    replicas_.running(id)->machine = Replica::Machine::open;
    on_changed(id);
  } else {
    replicas_.running(id)->failure = {v1::ErrorCode::stopped, opened.error().text};
    report_stop(id);
  }
  held_.sweep();
}

void MemberGroups::report_stop(GroupId id) {
  Replica& replica = *replicas_.running(id);
  const std::optional<v1::Error> stopped = replica.failure ? replica.failure : replica.service->status().stopped;
  if (stopped && !is_stopped_ && !std::exchange(replica.has_reported_stop, true)) {
    node_.context().notify({node::Severity::error,
                            "a group has stopped on this member",
                            {{"group", std::to_string(id.value())}, {"why", stopped->text}}});
  }
}

std::uint64_t MemberGroups::backlog(v1::GroupNumber number) const {
  const GroupId id = view_of(number).id;
  if (!node_.host().has_group(id)) {
    return 0;
  }
  const group::Replica& replica = node_.host().replica(id);
  const LogIndex finished = std::min(state_machine_status(number).finished, replica.applied());
  return replica.committed().value() - finished.value();
}

/// Warns if a state machine is far behind its log. The log then keeps growing, because it must retain all unapplied
/// entries, and the other members do not slow down for this one.
void MemberGroups::report_backlog(GroupId id) const {
  constexpr std::uint64_t kManyEntries = 10'000;
  const v1::GroupNumber number = number_of(id);
  const bool runs = hosted_.replica_of(id).machine == Replica::Machine::open && !state_machine_status(number).stopped;
  if (const std::uint64_t entries = backlog(number); entries >= (runs ? kManyEntries : 1) && id == view_of(number).id) {
    const char* message = "the log is growing because a group was not opened on this member";
    if (runs) {
      message = "the log is growing because a state machine is slower than its group";
    } else if (groups_.contains(number)) {
      message = "the log is growing because a state machine is not running";
    }
    node_.context().notify(
        {node::Severity::warning,
         message,
         {{"group", std::to_string(group_of(number).value())}, {"entries", std::to_string(entries)}}});
  }
}

void MemberGroups::report_problems(std::uint64_t) {
  constexpr int kElectionTimeoutsBetweenWarnings = 60;
  for (const GroupId id : replicas_.groups()) {
    report_backlog(id);
    versions_.report_blocked_upgrade(id);
  }
  const node::NodeContext& context = node_.context();
  report_timer_.arm(context.clock.now() + kElectionTimeoutsBetweenWarnings * context.election_timeout);
}

void MemberGroups::on_changed(GroupId id) {
  const Replica& replica = hosted_.replica_of(id);
  if (replica.service != nullptr && !replica.is_following) {
    mover_.on_changed();
  }
  hooks_.on_members();
  if (table().groups().contains(successor_of(id)) || copy_backups_.contains(id)) {
    schedule_tick(Duration());  // a recovery or a backup may wait for this replica
  }
  if (replica.machine == Replica::Machine::open) {
    report_stop(id);
    report_leader(number_of(id));
  }
}

void MemberGroups::report_leader(v1::GroupNumber number) {
  const GroupService* const service = serving(number);
  const NodeId leader = service == nullptr ? NodeId() : service->announced_leader();
  if (leader != std::exchange(groups_.at(number).reported_leader, leader)) {
    hooks_.on_leader(number, leader);
  }
}

// ---- calls ----------------------------------------------------------------------------------------------

GroupService* MemberGroups::serving(v1::GroupNumber number) const {
  const GroupView group = view_of(number);
  const Replica& replica = hosted_.replica_of(group.id);
  const bool may_be_removed =
      !hosted_.is_table_current() && !node_.member_sync().members().status().membership.contains(node_.context().self);
  const bool has_left = hosted_.is_table_current() && !group.is_host(node_.identity().self) &&
                        table().published().contains(node_.identity().self);  // it may wait for a proof
  const bool serves = replica.machine == Replica::Machine::open && !has_left && !group.is_recovering() &&
                      !may_be_removed && hosted_.is_timeline_confirmed(group.id);
  return serves ? replica.service.get() : nullptr;
}

std::optional<v1::Error> MemberGroups::refusal_of(v1::GroupNumber number) const {
  const GroupView group = view_of(number);
  return group.is_host(node_.identity().self) ? replica_of(number).failure
                                              : v1::Error{v1::ErrorCode::stopped, group.whereabouts()};
}

void MemberGroups::with_group(v1::GroupNumber number, std::size_t bytes, Done<GroupService*> call, Timeout timeout) {
  if (is_stopped_ || node_.is_stopping()) {
    call(replica_of(number).failure.value_or(stop_reason_));
  } else if (GroupService* const service = serving(number)) {
    call(service);
  } else if (std::optional<v1::Error> refusal = refusal_of(number)) {
    call(std::move(*refusal));
  } else if (held_.bytes() > config_.max_waiting_bytes) {
    call(v1::Error{v1::ErrorCode::not_done, "too many pending calls for a group that is starting"});
  } else {
    held_.add({number}, node_.context().clock.now() + timeout.value_or(config_.timeout), std::move(call), bytes);
  }
}

void MemberGroups::release(std::uint64_t, HeldCalls::Call& call, service::CallStatus status) {
  const Replica& replica = replica_of(call.group);
  if (const std::optional<v1::Error> refusal = refusal_of(call.group);
      refusal || status == service::CallStatus::stopped) {
    held_.pass(call.ticket, refusal.value_or(stop_reason_));
  } else if (GroupService* const service = serving(call.group)) {
    held_.pass(call.ticket, service);
  } else if (status == service::CallStatus::timed_out) {
    const std::string awaited = join(awaited_founders(), ", ");
    std::string reason;
    if (view_of(call.group).is_recovering()) {
      reason = "it is being recovered";
    } else if (replica.machine == Replica::Machine::open) {
      reason = "a majority of the cluster must confirm its timeline";
    } else if (replica.service != nullptr) {
      reason = "its state machine is loading";
    } else if (awaited.empty()) {
      reason = "its first start needs a majority that accepts this member; see Options::on_log";
    } else {
      reason =
          "a new cluster waits for all initial members, unless "
          "Options::bootstrap_with_majority is set; not known to have started: " +
          awaited;
    }
    held_.pass(call.ticket, v1::Error{v1::ErrorCode::not_done,
                                      "group " + std::to_string(call.group) + " has not started in time: " + reason});
  }
}

bool MemberGroups::has_pending_requests() const {
  return replicas_.any_started([](const Replica& replica) {
    return replica.machine == Replica::Machine::open && replica.service->pending() > 0;
  });
}

void MemberGroups::shut_down() {
  close();
  advance_copy_backups();
  held_.shut_down();
  admin_.shut_down();
  for (const GroupId id : replicas_.groups()) {
    if (const Replica* const replica = replicas_.started(id)) {
      replica->service->stop_serving(stop_reason_);
      on_changed(id);  // reports the end of its leadership
    }
  }
}

void MemberGroups::close() {
  report_timer_.cancel();
  is_stopped_ = true;
  hosted_.close();
  timer_.cancel();
  mover_.close();
}

// ---- status ---------------------------------------------------------------------------------------------

std::vector<v1::GroupNumber> MemberGroups::opened() const {
  std::vector<v1::GroupNumber> numbers;
  for (const auto& [number, group] : groups_) {
    numbers.push_back(number);
  }
  return numbers;
}

StateMachineStatus MemberGroups::state_machine_status(v1::GroupNumber number) const {
  const GroupService* const service = hosted_.running_service(view_of(number).id);
  StateMachineStatus status = service == nullptr ? StateMachineStatus() : service->status();
  status.stopped = status.stopped ? status.stopped : replica_of(number).failure;
  return status;
}

bool MemberGroups::has_stopped_state_machine() const {
  return std::ranges::any_of(groups_,
                             [this](const auto& one) { return state_machine_status(one.first).stopped.has_value(); });
}

consensus::CoreStatus MemberGroups::core_status(v1::GroupNumber number) const {
  const GroupId id = view_of(number).id;
  return node_.host().has_group(id) ? node_.host().status(id) : consensus::CoreStatus();
}

health::ServiceReport MemberGroups::health() const {
  return {.alarms = hosted_.findings(),
          .recovery_advice = "create a new cluster from backups, with Node::restore",
          .is_server_advice = false};
}

}  // namespace quorate::library
