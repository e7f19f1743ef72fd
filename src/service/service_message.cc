#include "service/service_message.h"

#include "codec/added_fields.h"
#include "codec/short_writer.h"

namespace quorate::service {
namespace {

constexpr std::uint8_t kMessageVersion = 1;
/// A flag in an item's kind byte, for later versions: extra fields follow the item, prefixed by their length.
constexpr std::uint8_t kAddedFieldsFollow = 0x80;

bool is_known(const Item& item) {
  switch (item.kind) {
    case ItemKind::propose:
    case ItemKind::propose_in_term: return item.detail != 0;
    case ItemKind::refuse: return item.detail >= 1 && item.detail <= static_cast<std::uint8_t>(Refusal::busy);
    case ItemKind::query: return item.detail >= 1 && item.detail <= static_cast<std::uint8_t>(QueryKind::member_change);
    case ItemKind::response: return item.detail == 0;
    case ItemKind::hello: return true;
  }
  return false;
}

}  // namespace

void write_head(codec::Writer& writer, const MessageHead& head) {
  writer.u8(kMessageVersion);
  writer.u64(head.from.value());
  writer.u64(head.to.value());
  writer.u64(head.sequence);
}

void write_item(codec::Writer& writer, const Item& item) {
  codec::ShortWriter head;
  head.u8(static_cast<std::uint8_t>(item.kind));
  head.u8(item.detail);
  head.varint(item.number);
  head.varint(item.attempt);
  if (item.kind == ItemKind::propose_in_term) {
    head.varint(item.term.value());
  }
  head.varint(item.bytes.size());
  writer.bytes(head.view());
  writer.bytes(item.bytes);
}

bool read_head(codec::Reader& reader, MessageHead& head) {
  const bool is_ours = reader.u8() == kMessageVersion;
  head.from = Incarnation(reader.u64());
  head.to = Incarnation(reader.u64());
  head.sequence = reader.u64();
  return is_ours && reader.ok() && !head.from.is_none();
}

bool read_item(codec::Reader& reader, Item& item) {
  const std::uint8_t kind = reader.u8();
  item.kind = static_cast<ItemKind>(kind & ~kAddedFieldsFollow);
  item.detail = reader.u8();
  item.number = reader.varint();
  item.attempt = reader.varint();
  item.term = item.kind == ItemKind::propose_in_term ? Term(reader.varint()) : Term();
  item.bytes = reader.sized_bytes();
  codec::UnknownField unknown;
  if ((kind & kAddedFieldsFollow) != 0) {
    codec::Reader fields(reader.sized_bytes());
    if (!codec::skip_added_fields(fields, &unknown) && !unknown.is_present()) {
      reader.set_failed();
    }
  }
  item.unknown_field = unknown.number;
  item.is_unknown = unknown.is_present() || !is_known(item);
  return reader.ok() && item.kind != ItemKind();
}

bool is_urgent(const Item& item) {
  constexpr std::size_t kMaxUrgentBytes = 1024;
  if (item.bytes.size() > kMaxUrgentBytes) {
    return false;
  }
  switch (item.kind) {
    case ItemKind::hello:
    case ItemKind::refuse:
    case ItemKind::response: return true;
    case ItemKind::query:
      return item.detail == static_cast<std::uint8_t>(QueryKind::renew) ||
             item.detail == static_cast<std::uint8_t>(QueryKind::time_to_live);
    case ItemKind::propose:
    case ItemKind::propose_in_term: break;
  }
  return false;
}

bool SequenceWindow::accept(std::uint64_t sequence) {
  constexpr std::uint64_t kWidth = 64;
  if (sequence == 0) {
    return false;
  }
  if (sequence > highest_) {
    const std::uint64_t step = sequence - highest_;
    seen_ = (step >= kWidth ? 0 : seen_ << step) | 1U;
    highest_ = sequence;
    return true;
  }
  const std::uint64_t age = highest_ - sequence;
  if (age >= kWidth || (seen_ >> age & 1U) != 0) {
    return false;
  }
  seen_ |= std::uint64_t{1} << age;
  return true;
}

}  // namespace quorate::service
