#include "ranges/service/messages.h"

#include <algorithm>
#include <string>
#include <utility>

#include "base/match.h"
#include "codec/field_list.h"
#include "codec/field_writer.h"
#include "codec/proto_fields.h"

namespace quorate::ranges {
namespace {

/// A message's first byte is this value plus its index in Message.
constexpr unsigned char kFirstMessageKind = 0x80;
enum MessageKind : unsigned char {
  kNodeHeartbeat = kFirstMessageKind,
  kResyncRequest,
  kExecuteStep,
  kAdoptStep,
  kRoutedRequest,
  kRoutedReply,
  kCopiesRequest,
  kCopiesResponse,
  kExtensionMessage,
  kProofRequest,
  kProofResponse,
  kRangeEnded,
  kMembersRequest,
  kMembersResponse
};

constexpr auto kStepFields = [](auto& field, auto& step) {
  field.in_order(step.kind, step.range);
  field.if_set(3, step.leader);
  field.if_set(4, step.source);
  field.if_set(5, step.reason);
  field(6, step.voters);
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
constexpr auto kProofRequestFields = [](auto& field, auto& request) {
  field.in_order(request.incarnation, request.range, request.asker);
};
constexpr auto kProofResponseFields = [](auto& field, auto& response) {
  kProofRequestFields(field, response.request);
  field(4, response.history);
};
constexpr auto kRangeEndedFields = [](auto& field, auto& ended) { field.in_order(ended.range, ended.history); };
constexpr auto kMembersRequestFields = [](auto& field, auto& request) {
  field.in_order(request.incarnation, request.heartbeat, request.range, request.number);
};
constexpr auto kMembersResponseFields = [](auto& field, auto& response) {
  kMembersRequestFields(field, response.request);
  field(5, response.term);
  field(6, response.members);
};

std::string encode_step(const Step& step) { return codec::encode_message(step, kStepFields); }

std::optional<Step> decode_step(ByteView bytes) {
  std::optional<Step> step = codec::decode_message<Step>(bytes, kStepFields);
  std::uint64_t kind = 0;  // read again as 64 bits, because `step->kind` may have been truncated to a valid value
  if (!step || !codec::read_fields<1>(bytes, kind)) {
    return std::nullopt;
  }
  if (kind == 0 || kind > std::to_underlying(Step::Kind::merge) || !std::ranges::is_sorted(step->voters)) {
    return std::nullopt;
  }
  return step;
}

void write_node_heartbeat(const NodeHeartbeat& heartbeat, codec::FieldWriter& out) {
  out.number(1, heartbeat.incarnation.value()).number(2, heartbeat.sequence).number_if_set(3, heartbeat.is_resync);
  out.number_if_set(4, heartbeat.is_serving).number_if_set(5, heartbeat.steps.has_value());
  out.number_if_set(8, heartbeat.has_uninitialized_replicas).number_if_set(9, heartbeat.membership_term.value());
  out.number_if_set(10, heartbeat.is_sound).number_if_set(11, heartbeat.first_seen.value());
  for (const RangeId range : heartbeat.set_aside) {
    out.number(12, range.value());
  }
  for (const RangeHeartbeat& range_heartbeat : heartbeat.ranges) {
    out.bytes(6, codec::encode_message(range_heartbeat, kRangeHeartbeatFields));
  }
  if (heartbeat.steps) {
    for (const Step& step : *heartbeat.steps) {
      out.bytes(7, encode_step(step));
    }
  }
}

std::optional<Message> decode_node_heartbeat(ByteView bytes) {
  NodeHeartbeat heartbeat;
  std::uint64_t incarnation = 0;
  std::uint64_t membership_term = 0;
  std::uint64_t first_seen = 0;
  bool has_steps = false;
  bool is_valid = codec::read_fields<1, 2, 3, 4, 5, 8, 9, 10, 11>(
      bytes, incarnation, heartbeat.sequence, heartbeat.is_resync, heartbeat.is_serving, has_steps,
      heartbeat.has_uninitialized_replicas, membership_term, heartbeat.is_sound, first_seen);
  heartbeat.membership_term = Term(membership_term);
  heartbeat.first_seen = Incarnation(first_seen);
  heartbeat.incarnation = Incarnation(incarnation);
  if (has_steps) {
    heartbeat.steps.emplace();
  }
  for (codec::FieldReader field(bytes); is_valid && field.next();) {
    if (field.is_bytes(6)) {
      is_valid =
          codec::ListDecoder::decode(field.bytes(), nullptr, heartbeat.ranges.emplace_back(), kRangeHeartbeatFields);
    } else if (field.is_varint(12)) {
      heartbeat.set_aside.emplace_back(field.value());
    } else if (field.is_bytes(7) && has_steps) {
      if (std::optional<Step> step = decode_step(field.bytes())) {
        heartbeat.steps->push_back(std::move(*step));
      }
    }
  }
  return is_valid ? std::optional<Message>(std::move(heartbeat)) : std::nullopt;
}

}  // namespace

bool is_key_space_message(ByteView bytes) {
  return !bytes.empty() && static_cast<unsigned char>(bytes.front()) >= kFirstMessageKind;
}

Buffer encode_key_space_message(const Message& message) {
  codec::FieldWriter out;
  std::string listed;  // the fields of a message that has a field list
  std::visit(Match{[&](const NodeHeartbeat& one) { write_node_heartbeat(one, out); }, [](const ResyncRequest&) {},
                   [&](const CopiesRequest& one) {
                     out.number(1, one.incarnation.value()).number(4, one.number).bytes(3, one.start).bytes(5, one.end);
                   },
                   [&](const CopiesResponse& one) {
                     out.number(1, one.incarnation.value()).number(4, one.number).bytes(3, encode_copies(one.copies));
                   },
                   [&](const ProofRequest& one) { listed = codec::encode_message(one, kProofRequestFields); },
                   [&](const ProofResponse& one) { listed = codec::encode_message(one, kProofResponseFields); },
                   [&](const RangeEnded& one) { listed = codec::encode_message(one, kRangeEndedFields); },
                   [&](const MembersRequest& one) { listed = codec::encode_message(one, kMembersRequestFields); },
                   [&](const MembersResponse& one) { listed = codec::encode_message(one, kMembersResponseFields); },
                   [&](const ExtensionMessage& one) { out.bytes(3, one.bytes.view()); },
                   [&](const ExecuteStep& one) { out.bytes(3, encode_step(one.step)); },
                   [&](const AdoptStep& one) { out.bytes(3, encode_step(one.step)); },
                   [&](const RoutedRequest& one) {
                     out.number(1, one.incarnation.value()).number(2, one.number).bytes(3, one.request.view());
                   },
                   [&](const RoutedReply& one) {
                     out.number(1, one.incarnation.value()).number(2, one.number).bytes(3, one.reply.view());
                   }},
             message);
  return Buffer::adopt(static_cast<char>(kFirstMessageKind + message.index()) + out.take() + listed);
}

std::optional<Message> decode_key_space_message(const Buffer& bytes) {
  const auto kind = static_cast<unsigned char>(bytes.view().front());
  const ByteView fields = bytes.view().substr(1);
  switch (kind) {
    case kNodeHeartbeat: return decode_node_heartbeat(fields);
    case kProofRequest: return codec::decode_message<ProofRequest>(fields, kProofRequestFields);
    case kProofResponse: return codec::decode_message<ProofResponse>(fields, kProofResponseFields);
    case kRangeEnded: return codec::decode_message<RangeEnded>(fields, kRangeEndedFields);
    case kMembersRequest: return codec::decode_message<MembersRequest>(fields, kMembersRequestFields);
    case kMembersResponse: return codec::decode_message<MembersResponse>(fields, kMembersResponseFields);
    default: break;
  }
  std::uint64_t first = 0;
  std::uint64_t second = 0;
  ByteView nested = fields.substr(0, 0);
  // Older versions used the kind numbers of CopiesRequest and CopiesResponse for other messages. Such messages lack
  // this field, so they are rejected below.
  std::uint64_t query_number = 0;
  ByteView end;
  if (!codec::read_fields<1, 2, 3, 4, 5>(fields, first, second, nested, query_number, end)) {
    return std::nullopt;
  }
  switch (kind) {
    case kResyncRequest: return ResyncRequest{};
    case kCopiesRequest:
      return query_number == 0 ? std::nullopt
                               : std::optional<Message>(CopiesRequest{Incarnation(first), query_number,
                                                                      std::string(nested), std::string(end)});
    case kCopiesResponse:
      if (std::optional<std::vector<Copy>> copies = decode_copies(nested); copies && query_number != 0) {
        return CopiesResponse{Incarnation(first), query_number, std::move(*copies)};
      }
      return std::nullopt;
    case kRoutedRequest: return RoutedRequest{Incarnation(first), second, bytes.slice_of(nested)};
    case kRoutedReply: return RoutedReply{Incarnation(first), second, bytes.slice_of(nested)};
    case kExtensionMessage: return ExtensionMessage{bytes.slice_of(nested)};
    case kExecuteStep:
    case kAdoptStep:
      if (std::optional<Step> step = decode_step(nested)) {
        return kind == kExecuteStep ? Message(ExecuteStep{std::move(*step)}) : Message(AdoptStep{std::move(*step)});
      }
      return std::nullopt;
    default: return std::nullopt;
  }
}

}  // namespace quorate::ranges
