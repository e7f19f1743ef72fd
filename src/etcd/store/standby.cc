#include "etcd/store/standby.h"

#include <utility>

#include "base/assert.h"
#include "codec/field_list.h"

namespace quorate::etcd::store {
namespace {

using Action = StandbyCommand::Action;
using Phase = StandbyState::Phase;

constexpr auto kAlarmFields = [](auto& field, auto& alarm) { field.in_order(alarm.member, alarm.type); };
constexpr auto kStateFields = [](auto& field, auto& state) {
  field.in_order(state.phase, state.learner, state.index, state.fence_index, state.is_verified, state.etcd_commit,
                 state.heartbeat_ms, state.compared_revision, state.compared_ms, state.difference);
  field(11, state.alarms, kAlarmFields);
  field.if_set(12, state.term_offset);
  field.if_set(13, state.index_offset);
  field.if_set(14, state.etcd_peer_urls);
};
constexpr auto kCommandFields = [](auto& field, auto& command) {
  field.in_order(command.action, command.learner, command.previous, command.index, command.revision, command.payload);
  field(7, command.alarms, kAlarmFields);
  field(8, command.revoke_rules);
  field.if_set(9, command.term_offset);
  field.if_set(10, command.index_offset);
};

/// True if the command changes keys, leases, users or roles.
bool changes_data(const Command& command) {
  const auto kind = static_cast<CommandKind>(command.header.kind);
  if (kind == CommandKind::auth) {
    return static_cast<auth::Operation>(command.request.front()) != auth::Operation::authenticate;
  }
  return kind >= CommandKind::put && kind <= CommandKind::lease_revoke;
}

}  // namespace

std::string encode_standby_state(const StandbyState& state) { return codec::encode_message(state, kStateFields); }

std::optional<StandbyState> decode_standby_state(ByteView bytes) {
  return codec::decode_message<StandbyState>(bytes, kStateFields);
}

std::string encode_standby_command(const StandbyCommand& command) {
  return codec::encode_message(command, kCommandFields);
}

std::optional<StandbyCommand> decode_standby_command(ByteView bytes) {
  return codec::decode_message<StandbyCommand>(bytes, kCommandFields);
}

void Standby::adopt(StandbyState state) {
  state_ = std::move(state);
  admitted_.reset();
}

Failure Standby::admit(ApplyTask& task) {
  if (task.kind() != CommandKind::standby) {
    return state_.is_active() && changes_data(task.command) ? Failure::standby : Failure::none;
  }
  std::optional<StandbyCommand> command = decode_standby_command(task.command.request);
  if (!command || state_.phase == Phase::none) {
    return Failure::malformed;
  }
  // The member that proposed the command has compared the ids. The members of a standby have etcd's cluster id, so
  // their links cannot tell two seeds apart.
  QUORATE_ASSERT(command->learner == state_.learner,
                 "this member was imported from another seed than its peers: import the same seed on all members",
                 command->learner, state_.learner);
  if (!is_allowed(*command)) {
    return Failure::standby;
  }
  if (command->action == Action::apply && !command->payload.empty()) {
    const Result<Command> entry = decode_command(command->payload);
    if (!entry || !changes_data(*entry)) {
      return Failure::malformed;
    }
    const RequestOrigin origin = task.command.header.request;
    task.command = *entry;
    task.command.header.request = origin;
    task.revoke_rules = command->revoke_rules;
  }
  admitted_ = std::move(command);
  return Failure::none;
}

bool Standby::is_allowed(const StandbyCommand& command) const {
  if (state_.phase != Phase::following) {
    return false;
  }
  switch (command.action) {
    case Action::apply:
    case Action::alarms: return command.previous == state_.index && command.index > command.previous;
    case Action::verify: return state_.fence_index != 0 && command.index == state_.fence_index;
    case Action::end: return state_.is_verified && state_.difference.empty() && command.index == state_.index;
    case Action::heartbeat:
    case Action::compared:
    case Action::abandon: return true;
  }
  return false;
}

bool Standby::finish(const ApplyTask& task, std::int64_t revision) {
  if (!admitted_) {
    return false;
  }
  change(*admitted_, task.command.header.time, revision);
  admitted_.reset();
  write_buffer_.put(task.id.index, write_buffer_.keys().standby(), Buffer::adopt(encode_standby_state(state_)));
  return state_.phase == Phase::ended;
}

void Standby::change(const StandbyCommand& command, WallTime time, std::int64_t revision) {
  switch (command.action) {
    case Action::apply: state_.index = command.index; break;
    case Action::alarms: {
      const std::vector<Alarm> fence = {{state_.learner, wire::AlarmRequest::corrupt}};
      state_.fence_index = state_.alarms.empty() && command.alarms == fence ? command.index : 0;
      state_.is_verified = false;
      state_.alarms = command.alarms;
      state_.index = command.index;
      break;
    }
    case Action::heartbeat:
      state_.etcd_commit = command.index;
      state_.heartbeat_ms = time.unix_ms;
      break;
    case Action::compared:
      state_.compared_revision = command.revision;
      state_.compared_ms = time.unix_ms;
      state_.difference = state_.difference.empty() ? std::string(command.payload) : state_.difference;
      break;
    case Action::verify: state_.is_verified = command.revision == revision; break;
    case Action::end:
      state_.phase = Phase::ended;
      state_.term_offset = command.term_offset;
      state_.index_offset = command.index_offset;
      state_.etcd_peer_urls = command.payload;
      break;
    case Action::abandon: state_.phase = Phase::abandoned; break;
  }
}

}  // namespace quorate::etcd::store
