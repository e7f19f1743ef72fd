#include "library/service/leader_tasks.h"

#include <algorithm>
#include <chrono>
#include <functional>
#include <iterator>
#include <ranges>
#include <string>
#include <utility>

#include "library/service/log_entry.h"
#include "library/state/group_number.h"

namespace quorate::library {
namespace {

constexpr int kSweepsPerElectionTimeout = 10;

/// The messages are urgent, because a response must not wait behind the commands that its sender forwards.
service::CallChannel group_channel_of(service::EngineContext& context) {
  const auto send = [&context](NodeId to, Buffer message) {
    return !context.is_stopped && context.replica->send_urgent_service_message(to, std::move(message));
  };
  return {.self = context.self,
          .incarnation = context.incarnation,
          .clock = context.clock,
          .loop = context.loop,
          .cluster_version = [&context] { return context.replica->cluster_version(); },
          .send = send,
          .first_number = context.config.first_sequence};
}

}  // namespace

LeaderTasks::LeaderTasks(service::EngineContext& context, service::RequestEngine& engine, const ApplyQueue& apply_queue,
                         VersionSurvey& survey)
    : context_(context),
      engine_(engine),
      apply_queue_(apply_queue),
      survey_(survey),
      calls_(group_channel_of(context)),
      transfers_({.clock = context.clock,
                  .loop = context.loop,
                  .sweep_interval = context.config.election_timeout / kSweepsPerElectionTimeout},
                 Transfers::OnSweep::to<&LeaderTasks::advance>(this)) {
  calls_.serve<HostCall>(std::bind_front(&LeaderTasks::respond, this));
}

void LeaderTasks::transfer(NodeId to, Done<void> done, Duration timeout) {
  transfers_.add({.target = to, .timeout = timeout}, context_.clock.now() + timeout, std::move(done));
  on_changed();
}

bool LeaderTasks::must_poll() const {
  return context_.leadership.is_leader() && (!apply_queue_.is_running() || version_ > apply_queue_.status().version);
}

/// Only arms timers and leaves the work to them, because it may be called from inside the consensus core.
void LeaderTasks::on_changed() {
  if (!is_stopped_ && must_poll()) {
    poll_timer_.arm(context_.clock.now());
  }
  transfers_.sweep_at(context_.clock.now());
}

void LeaderTasks::poll_members(std::uint64_t) {
  const Instant now = context_.clock.now();
  if (must_poll() && now >= next_poll_) {
    next_poll_ = now + context_.config.election_timeout / 2;
    begin_poll();
  }
  if (must_poll()) {
    poll_timer_.arm_no_later_than(next_poll_);
  }
}

void LeaderTasks::begin_poll() {
  previous_versions_ = versions_of_others();
  versions_.clear();
  has_acted_ = false;
  const consensus::Membership hosts = context_.replica->status().membership;
  for (const NodeId member : std::views::keys(previous_versions_)) {
    if (hosts.contains(member)) {
      call_host(member, {});
    } else if (apply_queue_.is_running()) {
      survey_.ask_for_version(context_.group, member);
    }
  }
  raise_version();
}

void LeaderTasks::advance(std::uint64_t, Transfers::Call& transfer, service::CallStatus status) {
  const Instant now = context_.clock.now();
  const NodeId leader = context_.leadership.leader();
  const auto fail_with = [&](v1::ErrorCode code_without_effect, std::string reason) {
    transfers_.pass(transfer.ticket, v1::Error{transfer.was_requested ? v1::ErrorCode::unknown : code_without_effect,
                                               std::move(reason)});
  };
  if (status == service::CallStatus::stopped) {
    fail_with(v1::ErrorCode::stopped, "the node has stopped");
  } else if (leader == transfer.target) {
    transfers_.pass(transfer.ticket, {});
  } else if (!transfer.was_requested && !leader.is_none() &&
             !context_.replica->status().membership.is_voter(transfer.target)) {
    fail_with(v1::ErrorCode::refused, "that member is not a voter of " + group_text(context_.group));
  } else if (status == service::CallStatus::timed_out) {
    fail_with(v1::ErrorCode::not_done, "that member did not become the leader of " + group_text(context_.group) +
                                           " within " +
                                           std::to_string(transfer.timeout / std::chrono::milliseconds(1)) + " ms");
  } else if (now >= transfer.next_attempt && !leader.is_none() && request_transfer(leader, transfer.target)) {
    // The leader accepts no commands during a transfer attempt, which lasts one election timeout. So leave another
    // election timeout between attempts, in which commands can proceed.
    transfer.was_requested = true;
    transfer.next_attempt = now + 2 * context_.config.election_timeout;
  }
}

bool LeaderTasks::request_transfer(NodeId leader, NodeId successor) {
  const bool is_leader = leader == context_.self;
  if (!is_leader && !call_host(leader, {.successor = successor})) {
    return false;
  }
  context_.replica->note_chosen_leader(successor);
  if (is_leader) {
    context_.replica->transfer_leadership(successor);
  }
  return true;
}

void LeaderTasks::shut_down() {
  is_stopped_ = true;
  poll_timer_.cancel();
  transfers_.shut_down();
}

// ---- calls between members ------------------------------------------------------------------------------------

bool LeaderTasks::call_host(NodeId host, const HostCall::Request& request) {
  const Instant deadline = context_.clock.now() + context_.config.election_timeout;
  return calls_.call<HostCall>(call_scope_, host, request, deadline,
                               [this, host](std::optional<std::uint32_t> version) {
                                 if (version) {
                                   on_version(host, *version);
                                 }
                               });
}

void LeaderTasks::respond(const service::Caller<HostCall>& caller, const HostCall::Request& request) {
  if (context_.is_stopped || !context_.serving().has_caught_up()) {
    calls_.refuse(caller);
    return;
  }
  if (!request.successor.is_none() && context_.leadership.is_leader()) {
    context_.replica->transfer_leadership(request.successor);
  }
  calls_.respond(caller, apply_queue_.is_running() ? version_ : 0);
}

void LeaderTasks::on_version(NodeId member, std::uint32_t version) {
  if (is_stopped_ || has_acted_ || !must_poll()) {
    return;
  }
  versions_[member] = version;
  if (apply_queue_.is_running()) {
    raise_version();
  } else if (version != 0 && context_.replica->status().membership.is_voter(member)) {
    has_acted_ = true;
    next_poll_ = context_.clock.now() + 2 * context_.config.election_timeout;
    context_.replica->transfer_leadership(member);
  }
}

// ---- the group's version --------------------------------------------------------------------------------------

std::map<NodeId, std::uint32_t> LeaderTasks::versions_of_others() const {
  std::vector<NodeId> members = context_.replica->status().membership.all_nodes();
  std::ranges::copy(survey_.cluster_members(), std::back_inserter(members));
  std::erase(members, context_.self);
  std::map<NodeId, std::uint32_t> versions;
  for (const NodeId member : members) {
    versions[member] = versions_.contains(member) ? versions_.at(member) : 0;
  }
  return versions;
}

std::vector<NodeId> LeaderTasks::members_blocking_version() const {
  std::vector<NodeId> members;
  if (must_poll() && apply_queue_.is_running()) {
    for (const auto& [member, version] : previous_versions_) {
      if (version < version_) {
        members.push_back(member);
      }
    }
  }
  return members;
}

void LeaderTasks::raise_version() {
  const bool knows_all_members = !survey_.cluster_members().empty();
  if (!apply_queue_.is_running() || !knows_all_members) {
    return;
  }
  std::uint32_t lowest = version_;
  for (const auto& [member, version] : versions_of_others()) {
    lowest = std::min(lowest, version);
  }
  if (lowest > apply_queue_.status().version) {
    has_acted_ = true;
    codec::Writer operation;
    write_operation(operation, {.kind = Operation::Kind::raise_version, .number = lowest});
    engine_.write_internal(kOperationsKind, operation.take_buffer(), {});
  }
}

}  // namespace quorate::library
