#include "ranges/service/directory_service.h"

#include <utility>

namespace quorate::ranges {
namespace {

constexpr std::uint8_t kDirectoryCommand = 1;

}  // namespace

DirectoryService::DirectoryService(Context& context, const service::GroupContext& group, DirectoryEvents& events)
    : context_(context),
      events_(events),
      parts_(group.config, group.group, group.self, group.incarnation, group.clock, group.loop, group.traces, *this),
      machine_(group.group, ids_of(context.options.kind), group.records, *this) {}

service::Ticket DirectoryService::execute(const DirectoryCommand& command, service::AnswerTo to) {
  return execute(encode_directory_command(command), Instant::max(), to);
}

service::Ticket DirectoryService::execute(Buffer command, Instant deadline, service::AnswerTo to) {
  return engine_.write(kDirectoryCommand, std::move(command), deadline, to, /*while_behind=*/true);
}

RangeId DirectoryService::result_of(const service::Answer& answer) {
  return answer.outcome == service::Outcome::ok ? RangeId(static_cast<std::uint64_t>(answer.revision)) : RangeId();
}

service::Ticket DirectoryService::read(Buffer /*query*/, Instant deadline, service::AnswerTo to) {
  return engine_.barrier_read(service::RequestEngine::ReadFrom::newest, deadline, to);
}

service::Ticket DirectoryService::change_members(service::MemberChange change, Instant deadline, service::AnswerTo to) {
  return engine_.change_members(std::move(change), deadline, to);
}

std::optional<Version> DirectoryService::first_version_of(std::uint8_t kind, ByteView /*request*/) const {
  return kind == kDirectoryCommand ? std::optional<Version>(0) : std::nullopt;
}

void DirectoryService::on_group_changed() {
  ++context_.changes;
  events_.on_directory_changed();
}

void DirectoryService::on_executed(const state::RequestOrigin& origin, RangeId result) {
  if (service::Request* request = engine_.on_applied(origin); request != nullptr) {
    engine_.complete(*request, {.revision = static_cast<std::int64_t>(result.value())});
  }
}

void DirectoryService::on_entry_changed(RangeId range) {
  ++context_.changes;
  events_.on_entry_changed(range);
}

void DirectoryService::on_replaced() {
  engine_.on_state_replaced();
  on_entry_changed(RangeId());
  events_.on_directory_changed();
}

bool DirectoryService::send(NodeId to, const Message& message) {
  if (to == context_.self) {
    events_.on_message(to, message);
    return true;
  }
  return !to.is_none() && parts_.replica->send_service_message(to, encode_key_space_message(message));
}

void DirectoryService::on_service_message(NodeId from, Buffer message) {
  if (!is_key_space_message(message.view())) {
    engine_.on_service_message(from, std::move(message));
  } else if (std::optional<Message> decoded = decode_key_space_message(message); decoded && !context_.is_closed) {
    events_.on_message(from, std::move(*decoded));
  }
}

}  // namespace quorate::ranges
