#include "group/repair/payload_repair_message.h"

#include <cstdint>

#include "base/match.h"
#include "codec/reader.h"
#include "codec/writer.h"

namespace quorate::group {
namespace {

/// Only later versions write `response_with_added_fields`. In it, the added fields come before the payload.
enum class RepairKind : std::uint8_t {
  question = 1,
  response = 2,
  not_needed = 3,
  response_with_added_fields = 4,
  probe = 5,
  sent = 6
};

constexpr std::uint64_t kTakesSnapshotField = 1;

void write_id(codec::Writer& writer, const EntryId& id) {
  writer.varint(id.index.value());
  writer.varint(id.term.value());
}

/// Reads an entry id. Returns EntryId() if it is invalid.
EntryId read_id(codec::Reader& reader) {
  const LogIndex index(reader.varint());
  const Term term(reader.varint());
  return index.is_none() || term.is_none() ? EntryId() : EntryId{index, term};
}

std::optional<PayloadRepairMessage> decode_repair_request(codec::Reader& reader, codec::UnknownField* unknown) {
  const std::uint64_t count = reader.varint();
  if (count == 0 || count > kMaxEntriesPerRequest) {
    return std::nullopt;
  }
  PayloadRequest question;
  for (std::uint64_t i = 0; i < count; ++i) {
    question.entries.push_back(read_id(reader));
    if (question.entries.back() == EntryId()) {
      return std::nullopt;
    }
  }
  codec::AddedFields fields;
  question.accepts_snapshot = fields.find(reader, kTakesSnapshotField).has_value();
  if (fields.finish(reader)) {
    return question;
  }
  if (unknown != nullptr) {
    *unknown = fields.unknown();
  }
  return std::nullopt;
}

/// Decodes a response. Its payload has no length field, and extends to the end of the message.
std::optional<PayloadRepairMessage> decode_response(codec::Reader& reader, const Buffer& message, bool has_added_fields,
                                                    codec::UnknownField* unknown) {
  const EntryId id = read_id(reader);
  if (id == EntryId() || !reader.ok()) {
    return std::nullopt;
  }
  if (has_added_fields && !codec::skip_sized_added_fields(reader, unknown)) {
    return std::nullopt;
  }
  return PayloadResponse{id, message.slice_of(reader.rest())};
}

template <class Message>
std::optional<PayloadRepairMessage> decode_request_number(codec::Reader& reader, codec::UnknownField* unknown) {
  const Message message{.request = reader.varint()};
  if (!reader.ok() || !codec::skip_added_fields(reader, unknown)) {
    return std::nullopt;
  }
  return message;
}

}  // namespace

std::vector<Buffer> encode_payload_repair_message(const PayloadRepairMessage& message) {
  codec::Writer writer;
  std::vector<Buffer> parts;
  std::visit(Match{[&](const PayloadRequest& one) {
                     writer.u8(static_cast<std::uint8_t>(RepairKind::question));
                     writer.varint(one.entries.size());
                     for (const EntryId& id : one.entries) {
                       write_id(writer, id);
                     }
                     if (one.accepts_snapshot) {
                       codec::write_added_field(writer, kTakesSnapshotField, {});
                     }
                     parts.push_back(writer.take_buffer());
                   },
                   [&](const PayloadResponse& one) {
                     writer.u8(static_cast<std::uint8_t>(RepairKind::response));
                     write_id(writer, one.entry);
                     parts.push_back(writer.take_buffer());
                     parts.push_back(one.payload);
                   },
                   [&](const PayloadProbe& one) {
                     writer.u8(static_cast<std::uint8_t>(RepairKind::probe));
                     writer.varint(one.request);
                     parts.push_back(writer.take_buffer());
                   },
                   [&](const PayloadsSent& one) {
                     writer.u8(static_cast<std::uint8_t>(RepairKind::sent));
                     writer.varint(one.request);
                     parts.push_back(writer.take_buffer());
                   },
                   [&](const PayloadNotNeeded&) {
                     writer.u8(static_cast<std::uint8_t>(RepairKind::not_needed));
                     parts.push_back(writer.take_buffer());
                   }},
             message);
  return parts;
}

std::optional<PayloadRepairMessage> decode_payload_repair_message(const Buffer& bytes, codec::UnknownField* unknown) {
  codec::Reader reader(bytes.view());
  switch (static_cast<RepairKind>(reader.u8())) {
    case RepairKind::question: return decode_repair_request(reader, unknown);
    case RepairKind::response: return decode_response(reader, bytes, false, unknown);
    case RepairKind::response_with_added_fields: return decode_response(reader, bytes, true, unknown);
    case RepairKind::probe: return decode_request_number<PayloadProbe>(reader, unknown);
    case RepairKind::sent: return decode_request_number<PayloadsSent>(reader, unknown);
    case RepairKind::not_needed:
      return codec::skip_added_fields(reader, unknown) ? std::optional<PayloadRepairMessage>(PayloadNotNeeded{})
                                                       : std::nullopt;
  }
  return std::nullopt;
}

}  // namespace quorate::group
