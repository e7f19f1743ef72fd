#include "ranges/service/messages.h"

#include <algorithm>
#include <string_view>

#include "base/match.h"
#include "codec/field_list.h"

namespace quorate::ranges {
namespace {

/// A message's first byte is its kind. The kinds are in the order of the alternatives of Message.
/// The others up to 0x8D are reserved.
constexpr std::string_view kMessageKinds = "\x80\x81\x82\x83\x88";
static_assert(kMessageKinds.size() == std::variant_size_v<Message>);
constexpr unsigned char kFirstMessageKind = 0x80;

constexpr auto kStepFields = [](auto& field, auto& step) {
  field.up_to(1, step.kind, Step::Kind::merge);
  field(2, step.range);
  field.if_set(3, step.leader);
  field.if_set(4, step.source);
  field.if_set(5, step.reason);
  field(6, step.voters);
  field.require_field(1);
  field.require([&] { return step.kind >= Step::Kind::move && std::ranges::is_sorted(step.voters); });
};
constexpr auto kRangeHeartbeatFields = [](auto& field, auto& range_heartbeat) {
  field(1, range_heartbeat.range);
  field.if_set(2, range_heartbeat.term);
  field.if_set(3, range_heartbeat.size_bytes);
  field.if_set(4, range_heartbeat.load);
  field.if_set(5, range_heartbeat.is_cold);
  field.if_set(6, range_heartbeat.is_merging);
  field.if_set(7, range_heartbeat.has_committed);
  field(8, range_heartbeat.pending);
  field(9, range_heartbeat.next_voters);
  field.if_set(10, range_heartbeat.listed_index);
  field.if_set(11, range_heartbeat.sustained_load);
  field.if_set(12, range_heartbeat.hot_key);
};
constexpr auto kNodeHeartbeatFields = [](auto& field, codec::Is<NodeHeartbeat> auto& heartbeat) {
  field.in_order(heartbeat.incarnation, heartbeat.sequence);
  field.if_set(3, heartbeat.is_resync);
  field.if_set(4, heartbeat.is_serving);
  field.presence(5, heartbeat.steps);
  field.if_set(8, heartbeat.has_uninitialized_replicas);
  field.if_set(9, heartbeat.membership_term);
  field.if_set(10, heartbeat.is_sound);
  field.if_set(11, heartbeat.first_seen);
  field(12, heartbeat.set_aside);
  field(6, heartbeat.ranges, kRangeHeartbeatFields);
  if (heartbeat.steps) {
    field.each_readable(7, *heartbeat.steps, kStepFields);  // a later version may have other kinds of steps
  }
};

constexpr Match kKeySpaceMessageFields{kNodeHeartbeatFields,
                                       [](auto& /*field*/, codec::Is<ResyncRequest> auto& /*request*/) {},
                                       [](auto& field, codec::Is<ExecuteStep> auto& one) {
                                         field(3, one.step, kStepFields);
                                         field.require_field(3);
                                       },
                                       [](auto& field, codec::Is<AdoptStep> auto& one) {
                                         field(3, one.step, kStepFields);
                                         field.require_field(3);
                                       },
                                       [](auto& field, codec::Is<ExtensionMessage> auto& one) { field(3, one.bytes); }};

}  // namespace

bool is_key_space_message(ByteView bytes) {
  return !bytes.empty() && static_cast<unsigned char>(bytes.front()) >= kFirstMessageKind;
}

Buffer encode_key_space_message(const Message& message) {
  const ByteView kind = kMessageKinds.substr(message.index(), 1);
  return std::visit([kind](const auto& one) { return codec::encode_to_buffer(one, kKeySpaceMessageFields, kind); },
                    message);
}

std::optional<Message> decode_key_space_message(const Buffer& bytes) {
  const std::size_t index = kMessageKinds.find(bytes.view().front());
  const auto decode = [&bytes](auto& one) {
    return codec::decode_into(bytes.view().substr(1), one, kKeySpaceMessageFields, &bytes);
  };
  Message message;
  if (!codec::select_alternative(message, index) || !std::visit(decode, message)) {
    return std::nullopt;
  }
  return message;
}

}  // namespace quorate::ranges
