#include "ranges/service/range_table_service.h"

#include <algorithm>
#include <utility>

#include "node/replicas/erasure_proof.h"

namespace quorate::ranges {
namespace {

constexpr std::uint8_t kRangeTableCommand = 1;

/// Each repeated Seal adds an entry to the history of a sealed range, but changes no key.
bool is_same_end(const node::HeldHistory& one, const node::HeldHistory& other) {
  return one == other ||
         (one.is_sealed && other.is_sealed && node::has_all(one, {other.lineage, other.lineage.last().index}));
}

}  // namespace

RangeTableService::RangeTableService(Context& context, const service::GroupContext& group, RangeTableEvents& events)
    : context_(context),
      events_(events),
      engine_context_(group.config, group.group, group.self, group.incarnation, group.clock, group.loop, group.traces,
                      *this),
      state_machine_(group.group, ids_of(context.options.kind), group.records, *this),
      calls_({.self = context.self,
              .incarnation = context.incarnation,
              .clock = context.clock,
              .loop = context.loop,
              .cluster_version = [this] { return cluster_version(); },
              .send =
                  [this](NodeId to, Buffer message) {
                    return engine_context_.replica->send_service_message(to, std::move(message));
                  }}) {}

Ticket RangeTableService::propose(const RangeTableCommand& command, service::ResponseCallback to) {
  return propose(encode_range_table_command(command), Instant::max(), to);
}

Ticket RangeTableService::propose(Buffer command, Instant deadline, service::ResponseCallback to) {
  return engine_.write(kRangeTableCommand, std::move(command), deadline, to, /*while_behind=*/true);
}

std::optional<Ticket> RangeTableService::record_end(RangeId range, const std::string& history,
                                                    service::ResponseCallback to) {
  const node::HeldHistory held = node::decode_held_history(history);
  const auto is_same = [&held](const std::string& one) { return is_same_end(node::decode_held_history(one), held); };
  const auto recorded = table().ends.find(range);
  const bool is_recorded = recorded != table().ends.end() && std::ranges::any_of(recorded->second, is_same);
  if (is_recorded || held.lineage.runs.empty()) {  // the data of an early release may have no history
    return std::nullopt;
  }
  return propose(RecordEnd{range, history}, to);
}

RangeId RangeTableService::result_of(const service::Response& response) {
  return response.outcome == service::Outcome::ok ? RangeId(static_cast<std::uint64_t>(response.revision)) : RangeId();
}

Ticket RangeTableService::read(Buffer /*query*/, Instant deadline, service::ResponseCallback to) {
  return engine_.barrier_read(service::RequestEngine::ReadConsistency::linearizable, deadline, to);
}

Ticket RangeTableService::change_members(service::MemberChange change, Instant deadline, service::ResponseCallback to) {
  return engine_.change_members(std::move(change), deadline, to);
}

std::optional<Version> RangeTableService::first_version_of(std::uint8_t kind, ByteView /*request*/) const {
  return kind == kRangeTableCommand ? std::optional<Version>(0) : std::nullopt;
}

void RangeTableService::on_group_changed() {
  ++context_.changes;
  events_.on_range_table_changed();
}

void RangeTableService::on_command_applied(const group::RequestOrigin& origin, RangeId result) {
  if (service::Request* request = engine_.on_applied(origin); request != nullptr) {
    engine_.complete(*request, {.revision = static_cast<std::int64_t>(result.value())});
  }
}

void RangeTableService::on_entry_changed(RangeId range) {
  ++context_.changes;
  events_.on_entry_changed(range);
}

void RangeTableService::on_replaced() {
  engine_.on_state_replaced();
  on_entry_changed(RangeId());
  events_.on_range_table_changed();
}

bool RangeTableService::send(NodeId to, const Message& message) {
  if (to == context_.self) {
    events_.on_message(to, message);
    return true;
  }
  return !to.is_none() && engine_context_.replica->send_service_message(to, encode_key_space_message(message));
}

void RangeTableService::on_service_message(NodeId from, Buffer message) {
  if (!is_key_space_message(message.view())) {
    engine_.on_service_message(from, std::move(message));
  } else if (!context_.is_closed && !calls_.on_message(from, message)) {
    if (std::optional<Message> decoded = decode_key_space_message(message)) {
      events_.on_message(from, std::move(*decoded));
    }
  }
}

}  // namespace quorate::ranges
