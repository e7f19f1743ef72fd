// How groups come to a host and leave it, before its start and while it runs.

#include <algorithm>
#include <utility>

#include "base/assert.h"
#include "group/host/runtime.h"
#include "group/machine/record_space.h"
#include "group/snapshot/receiver.h"

namespace quorate::group {

// ---- adding ---------------------------------------------------------------------------------------------------

Status HostRuntime::check_new(const GroupConfig& config) const {
  QUORATE_ASSERT(!config.group.is_none() && config.core.self == config_.mesh.self, "a group's node is this node",
                 config.group, config.core.self, config_.mesh.self);
  const std::string name = "group " + std::to_string(config.group.value());
  if (leaving_.contains(config.group) || removals_.contains(config.group)) {
    return fail(ErrorCode::busy, name + " is being removed: add it when that has ended");
  }
  return groups_.contains(config.group) ? fail(ErrorCode::already_exists, name + " was added twice") : Status();
}

Status HostRuntime::add_group(GroupConfig config, state::StateMachine& machine, GroupEvents& events) {
  QUORATE_ASSERT(config.factory.keeps_log(), "cells are added by add_cells()", config.group);
  QUORATE_TRY(check_new(config));
  Result<ReplicaStart> start = recover_group(config, &machine);
  if (!start) {
    return std::unexpected<Error>(std::move(start).error());
  }
  const LogIndex executed = start->executed;
  auto replica = std::make_unique<ReplicaRuntime>(std::move(*start), node_, limits_, machine, events);
  engine_.add(*replica, executed);
  add(config.group, {.replica = replica.get(), .runtime = std::move(replica)});
  return {};
}

Status HostRuntime::add_cells(GroupConfig config, state::CellMachine& machine, CellEvents& events) {
  QUORATE_ASSERT(!config.factory.keeps_log(), "a group with a log is added by add_group()", config.group);
  QUORATE_TRY(check_new(config));
  Result<ReplicaStart> start = recover_group(config, nullptr);
  if (!start) {
    return std::unexpected<Error>(std::move(start).error());
  }
  auto cells = std::make_unique<CellRuntime>(std::move(*start), node_, machine, events);
  add(config.group, {.cells = cells.get(), .runtime = std::move(cells)});
  return {};
}

void HostRuntime::add(GroupId group, Hosted hosted) {
  groups_.emplace(group, std::move(hosted));
  share_limits();
  if (started_) {
    environment_.loop.defer(Callback<>::to<&HostRuntime::begin_added>(this, group.value()));
  }
}

/// The groups share the node's limits evenly.
void HostRuntime::share_limits() {
  const std::size_t count = std::max<std::size_t>(groups_.size(), 1);
  limits_.uncommitted_share_bytes = config_.max_uncommitted_bytes / count;
  limits_.tail_bytes = config_.log_tail_bytes / count;
  limits_.catch_up_entries = config_.log_catch_up_entries / count;
  limits_.catch_up_bytes = config_.log_catch_up_bytes / count;
}

/// For a group that was added after the start: does what start() has done for the others.
void HostRuntime::begin_added(std::uint64_t number) {
  const GroupId group(number);
  const Hosted* hosted = find(group);
  if (hosted == nullptr || stopped_) {
    return;  // removed in the same loop iteration
  }
  learn_member_urls(std::exchange(logged_member_urls_, {}));
  if (mesh_->links().empty()) {
    forget_repair(group);
  }
  if (payload_repair_.is_repairing(group)) {
    payload_repair_.start();
  } else {
    begin(*hosted->runtime);
  }
  if (recovered_timer_ == 0) {
    check_recovered(0);
  }
}

void HostRuntime::forget_repair(GroupId group) {
  repairing_.erase(group);
  payload_repair_.forget(group);
}

// ---- removing -------------------------------------------------------------------------------------------------

std::vector<GroupId> HostRuntime::absent_groups() const {
  std::vector<GroupId> absent;
  for (const storage::RecoveredGroup& group : recovery_.groups) {
    if (!group.is_removed && !groups_.contains(group.group) && !removals_.contains(group.group)) {
      absent.push_back(group.group);
    }
  }
  std::ranges::sort(absent);
  return absent;
}

/// The caller may be a function of the group's own service, so the work begins in the next loop iteration.
Status HostRuntime::remove_group(GroupId group, Callback<> removed) {
  const std::string name = "group " + std::to_string(group.value());
  if (leaving_.contains(group) || removals_.contains(group)) {
    return fail(ErrorCode::busy, name + " is being removed already");
  }
  if (!groups_.contains(group) && std::ranges::count(absent_groups(), group) == 0) {
    return fail(ErrorCode::not_found, "this node has no " + name);
  }
  leaving_.emplace(group, removed);
  environment_.loop.defer(Callback<>::to<&HostRuntime::begin_removal>(this, group.value()));
  return {};
}

void HostRuntime::begin_removal(std::uint64_t number) {
  const GroupId group(number);
  if (Hosted* hosted = find(group); hosted != nullptr && !stopped_) {
    hosted->runtime->drop_requests();
    hosted->runtime->stop();
  }
  if (stopped_) {
    return;
  }
  const Callback<> removed = leaving_.extract(group).mapped();
  auto node = groups_.extract(group);
  if (node.empty()) {
    const storage::RecoveredGroup& left = *find_recovered(group);
    const Generation least = left.generation.is_none() ? state::kFirstGeneration : left.generation;
    removals_.begin(group, nullptr, highest_generation(environment_.records, group, least).next(), removed);
    return;
  }
  Hosted& hosted = node.mapped();
  if (hosted.replica != nullptr) {
    engine_.remove(*hosted.replica);
  }
  forget_repair(group);
  committed_.erase(group);
  share_limits();
  const Generation next = hosted.runtime->last_generation().next();
  removals_.begin(group, std::move(hosted.runtime), next, removed);
}

/// If the group is added again, it is new, although recovery had found something of it, or had lost frames.
void HostRuntime::on_removal_ended(std::uint64_t, GroupId group) {
  std::erase_if(recovery_.groups, [group](const storage::RecoveredGroup& one) { return one.group == group; });
  recovery_.groups.push_back({.group = group, .is_removed = true});
}

}  // namespace quorate::group
