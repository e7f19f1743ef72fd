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

/// The first byte is this plus the position in Message.
constexpr unsigned char kFirstMessageKind = 0x80;
enum MessageKind : unsigned char {
  kBulletin = kFirstMessageKind,
  kWantAll,
  kDoStep,
  kAdoptStep,
  kCall,
  kCallReply,
  kAskCopies,
  kTellCopies,
  kExtensionMessage
};

constexpr auto kStepFields = [](auto& field, auto& step) {
  field.in_order(step.kind, step.range);
  field.if_set(3, step.leader);
  field.if_set(4, step.source);
  field.if_set(5, step.why);
  field(6, step.voters);
};
constexpr auto kRangeNewsFields = [](auto& field, auto& news) {
  field(1, news.range);
  field.if_set(2, news.term);
  field.if_set(3, news.size_bytes);
  field.if_set(4, news.load);
  field.if_set(5, news.is_quiet);
  field.if_set(6, news.is_merging);
  field.if_set(7, news.has_committed);
  field(8, news.pending);
};

std::string encode_step(const Step& step) { return codec::encode_message(step, kStepFields); }

std::optional<Step> decode_step(ByteView bytes) {
  std::optional<Step> step = codec::decode_message<Step>(bytes, kStepFields);
  std::uint64_t kind = 0;  // all bits of it
  if (!step || !codec::read_fields<1>(bytes, kind) || kind == 0 || kind > std::to_underlying(Step::Kind::merge) ||
      !std::ranges::is_sorted(step->voters)) {
    return std::nullopt;
  }
  return step;
}

void write_bulletin(const Bulletin& bulletin, codec::FieldWriter& out) {
  out.number(1, bulletin.incarnation.value()).number(2, bulletin.sequence).number_if_set(3, bulletin.begins_anew);
  out.number_if_set(4, bulletin.is_serving).number_if_set(5, bulletin.steps.has_value());
  out.number_if_set(8, bulletin.has_blank_replicas);
  for (const RangeNews& news : bulletin.ranges) {
    out.bytes(6, codec::encode_message(news, kRangeNewsFields));
  }
  if (bulletin.steps) {
    for (const Step& step : *bulletin.steps) {
      out.bytes(7, encode_step(step));
    }
  }
}

std::optional<Message> decode_bulletin(ByteView bytes) {
  Bulletin bulletin;
  std::uint64_t incarnation = 0;
  bool has_steps = false;
  bool is_valid = codec::read_fields<1, 2, 3, 4, 5, 8>(bytes, incarnation, bulletin.sequence, bulletin.begins_anew,
                                                       bulletin.is_serving, has_steps, bulletin.has_blank_replicas);
  bulletin.incarnation = Incarnation(incarnation);
  if (has_steps) {
    bulletin.steps.emplace();
  }
  for (codec::FieldReader field(bytes); is_valid && field.next();) {
    if (field.is_bytes(6)) {
      is_valid = codec::ListDecoder::decode(field.bytes(), nullptr, bulletin.ranges.emplace_back(), kRangeNewsFields);
    } else if (field.is_bytes(7) && has_steps) {
      if (std::optional<Step> step = decode_step(field.bytes())) {
        bulletin.steps->push_back(std::move(*step));
      }
    }
  }
  return is_valid ? std::optional<Message>(std::move(bulletin)) : std::nullopt;
}

}  // namespace

bool is_key_space_message(ByteView bytes) {
  return !bytes.empty() && static_cast<unsigned char>(bytes.front()) >= kFirstMessageKind;
}

Buffer encode_key_space_message(const Message& message) {
  codec::FieldWriter out;
  std::visit(Match{[&](const Bulletin& one) { write_bulletin(one, out); }, [](const WantAll&) {},
                   [&](const AskCopies& one) {
                     out.number(1, one.incarnation.value()).number(4, one.number).bytes(3, one.start).bytes(5, one.end);
                   },
                   [&](const TellCopies& one) {
                     out.number(1, one.incarnation.value()).number(4, one.number).bytes(3, encode_copies(one.copies));
                   },
                   [&](const ExtensionMessage& one) { out.bytes(3, one.bytes.view()); },
                   [&](const DoStep& one) { out.bytes(3, encode_step(one.step)); },
                   [&](const AdoptStep& one) { out.bytes(3, encode_step(one.step)); },
                   [&](const Call& one) {
                     out.number(1, one.incarnation.value()).number(2, one.number).bytes(3, one.request.view());
                   },
                   [&](const CallReply& one) {
                     out.number(1, one.incarnation.value()).number(2, one.number).bytes(3, one.reply.view());
                   }},
             message);
  return Buffer::adopt(static_cast<char>(kFirstMessageKind + message.index()) + out.take());
}

std::optional<Message> decode_key_space_message(const Buffer& bytes) {
  const auto kind = static_cast<unsigned char>(bytes.view().front());
  const ByteView fields = bytes.view().substr(1);
  if (kind == kBulletin) {
    return decode_bulletin(fields);
  }
  std::uint64_t first = 0;
  std::uint64_t second = 0;
  ByteView nested = fields.substr(0, 0);
  std::uint64_t survey = 0;  // earlier programs had other messages of the two kinds, without it
  ByteView end;
  if (!codec::read_fields<1, 2, 3, 4, 5>(fields, first, second, nested, survey, end)) {
    return std::nullopt;
  }
  switch (kind) {
    case kWantAll: return WantAll{};
    case kAskCopies:
      return survey == 0
                 ? std::nullopt
                 : std::optional<Message>(AskCopies{Incarnation(first), survey, std::string(nested), std::string(end)});
    case kTellCopies:
      if (std::optional<std::vector<Copy>> copies = decode_copies(nested); copies && survey != 0) {
        return TellCopies{Incarnation(first), survey, std::move(*copies)};
      }
      return std::nullopt;
    case kCall: return Call{Incarnation(first), second, bytes.slice_of(nested)};
    case kCallReply: return CallReply{Incarnation(first), second, bytes.slice_of(nested)};
    case kExtensionMessage: return ExtensionMessage{bytes.slice_of(nested)};
    case kDoStep:
    case kAdoptStep:
      if (std::optional<Step> step = decode_step(nested)) {
        return kind == kDoStep ? Message(DoStep{std::move(*step)}) : Message(AdoptStep{std::move(*step)});
      }
      return std::nullopt;
    default: return std::nullopt;
  }
}

}  // namespace quorate::ranges
