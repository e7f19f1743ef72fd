#include "group/snapshot/message.h"

#include <algorithm>
#include <array>

#include "codec/crc32c.h"
#include "codec/reader.h"
#include "codec/writer.h"
#include "consensus/contract/membership_codec.h"

namespace quorate::group {
namespace {

using Sizes = env::RecordPage::Sizes;

enum class SnapshotKind : std::uint8_t {
  offer = 1,
  want = 2,
  chunk = 3,
  end = 4,
  offer_for_payloads = 5,
  compressed_chunk = 6,
  probe = 7
};

constexpr std::uint64_t kAcceptsCompressedField = 1;
constexpr std::uint64_t kRoundField = 2;
constexpr std::uint64_t kSizeField = 1;
constexpr std::uint64_t kMissingBytesField = 1;
constexpr std::uint64_t kMaxSizeBytes = 1ULL << 60;  // sums of such sizes do not overflow
constexpr std::size_t kMinRecordBytes = 2;           // the sizes of key and value

struct Encoder {
  codec::Writer writer;
  std::vector<Buffer> parts;

  void begin(SnapshotKind kind, SnapshotSession session) {
    writer.u8(static_cast<std::uint8_t>(kind));
    writer.varint(session);
  }
  void add_unless_zero(std::uint64_t field, std::uint64_t value) {
    if (value != 0) {
      codec::Writer number;
      number.varint(value);
      codec::write_added_field(writer, field, number.view());
    }
  }
  void end_with_checked(const Buffer& bytes) {
    writer.u32(codec::crc32c(bytes.view(), codec::crc32c(writer.view())));
    parts.push_back(writer.take_buffer());
    parts.push_back(bytes);
  }
  void operator()(const SnapshotOffer& one) {
    begin(one.replaces_payloads ? SnapshotKind::offer_for_payloads : SnapshotKind::offer, one.session);
    writer.varint(one.id.index.value());
    writer.varint(one.id.term.value());
    writer.sized_bytes(encode_log_base(one.membership, one.lineage).view());
    add_unless_zero(kSizeField, one.size_bytes);
    parts.push_back(writer.take_buffer());
  }
  void operator()(const SnapshotChunkRequest& one) {
    begin(SnapshotKind::want, one.session);
    writer.varint(one.next);
    writer.varint(one.end);
    writer.u8(one.again ? 1 : 0);
    if (one.accepts_compressed) {
      codec::write_added_field(writer, kAcceptsCompressedField, {});
    }
    add_unless_zero(kRoundField, one.round);
    parts.push_back(writer.take_buffer());
  }
  void operator()(const SnapshotProbe& one) {
    begin(SnapshotKind::probe, one.session);
    writer.varint(one.round);
    writer.varint(one.sent);
    parts.push_back(writer.take_buffer());
  }
  void operator()(const SnapshotChunk& one) {
    begin(SnapshotKind::chunk, one.session);
    writer.varint(one.number);
    writer.u8(one.whole.has_value() ? 1 : 0);
    if (one.whole.has_value()) {
      writer.u32(one.whole->sum);
      writer.varint(one.whole->records);
    }
    writer.varint(one.sizes.size());
    for (const Sizes& sizes : one.sizes) {
      writer.varint(sizes.key);
      writer.varint(sizes.value);
    }
    end_with_checked(one.bytes);
  }
  void operator()(const CompressedChunk& one) {
    begin(SnapshotKind::compressed_chunk, one.session);
    writer.varint(one.number);
    writer.varint(one.plain_bytes);
    writer.varint(one.bytes.size());
    end_with_checked(one.bytes);
  }
  void operator()(const SnapshotEnd& one) {
    begin(SnapshotKind::end, one.session);
    writer.u8(static_cast<std::uint8_t>(one.outcome));
    add_unless_zero(kMissingBytesField, one.missing_bytes);
    parts.push_back(writer.take_buffer());
  }
};

/// Reads a checksum of the whole message, and then `size` bytes.
std::optional<Buffer> read_checked_bytes(codec::Reader& reader, std::uint64_t size, const Buffer& message) {
  const ByteView before = message.view().substr(0, reader.offset());
  const std::uint32_t checksum = reader.u32();
  const ByteView after = message.view().substr(reader.offset());  // includes the added fields
  const ByteView bytes = reader.bytes(size);
  if (!reader.ok() || checksum != codec::crc32c(after, codec::crc32c(before))) {
    return std::nullopt;
  }
  return message.slice_of(bytes);
}

// Each of the following functions decodes one message type, but not the trailing fields that later versions may add
// (codec/added_fields.h).

std::optional<SnapshotMessage> decode_offer(codec::Reader& reader, SnapshotOffer offer, codec::UnknownField* unknown) {
  offer.id.index = LogIndex(reader.varint());
  offer.id.term = Term(reader.varint());
  const ByteView base = reader.sized_bytes();
  std::optional<consensus::Membership> membership = consensus::decode_membership(base, unknown);
  const bool lacks_id = offer.id.index.is_none() || offer.id.term.is_none();
  if (!reader.ok() || !membership || lacks_id) {
    return std::nullopt;
  }
  offer.membership = std::move(*membership);
  offer.lineage = lineage_in_log_base(base);
  return offer;
}

std::optional<SnapshotMessage> decode_want(codec::Reader& reader, SnapshotSession session) {
  SnapshotChunkRequest want{.session = session, .next = reader.varint(), .end = reader.varint()};
  const std::uint8_t again = reader.u8();
  want.again = again == 1;
  if (!reader.ok() || again > 1 || want.end < want.next) {
    return std::nullopt;
  }
  return want;
}

std::optional<SnapshotMessage> decode_snapshot_probe(codec::Reader& reader, SnapshotSession session) {
  const SnapshotProbe probe{.session = session, .round = reader.varint(), .sent = reader.varint()};
  if (!reader.ok() || probe.round == 0) {
    return std::nullopt;
  }
  return probe;
}

std::optional<SnapshotMessage> decode_chunk(codec::Reader& reader, SnapshotSession session, const Buffer& message) {
  SnapshotChunk chunk{.session = session, .number = reader.varint()};
  const std::uint8_t flags = reader.u8();
  if (flags == 1) {
    chunk.whole = SnapshotChunk::Trailer{};
    chunk.whole->sum = reader.u32();
    chunk.whole->records = reader.varint();
  }
  const std::uint64_t count = reader.varint();
  if (!reader.ok() || flags > 1 || count > reader.remaining() / kMinRecordBytes) {
    return std::nullopt;
  }
  chunk.sizes.reserve(static_cast<std::size_t>(count));
  std::uint64_t total = 0;
  for (std::uint64_t i = 0; i < count; ++i) {
    const std::uint64_t key = reader.varint();
    const std::uint64_t value = reader.varint();
    if (!reader.ok() || key > message.size() || value > message.size()) {
      return std::nullopt;
    }
    chunk.sizes.push_back({static_cast<std::uint32_t>(key), static_cast<std::uint32_t>(value)});
    total += key + value;
  }
  std::optional<Buffer> bytes = read_checked_bytes(reader, total, message);
  if (!bytes) {
    return std::nullopt;
  }
  chunk.bytes = std::move(*bytes);
  chunk.sum = chunk_checksum(chunk.sizes, chunk.bytes.view());
  return chunk;
}

std::optional<SnapshotMessage> decode_compressed_chunk(codec::Reader& reader, SnapshotSession session,
                                                       const Buffer& message) {
  const std::uint64_t number = reader.varint();
  const std::uint64_t plain_bytes = reader.varint();
  const std::uint64_t size = reader.varint();
  std::optional<Buffer> bytes = read_checked_bytes(reader, size, message);
  if (!bytes || plain_bytes > kMaxExpandedChunkBytes) {
    return std::nullopt;
  }
  return CompressedChunk{session, number, static_cast<std::size_t>(plain_bytes), std::move(*bytes)};
}

std::optional<SnapshotMessage> decode_end(codec::Reader& reader, SnapshotSession session) {
  const std::uint8_t outcome = reader.u8();
  if (!reader.ok() || (outcome != 1 && outcome != 2)) {
    return std::nullopt;
  }
  return SnapshotEnd{.session = session, .outcome = static_cast<SnapshotEnd::Outcome>(outcome)};
}

std::optional<SnapshotMessage> decode_kind(SnapshotKind kind, codec::Reader& reader, SnapshotSession session,
                                           const Buffer& message, codec::UnknownField* unknown) {
  switch (kind) {
    case SnapshotKind::offer: return decode_offer(reader, {.session = session}, unknown);
    case SnapshotKind::offer_for_payloads:
      return decode_offer(reader, {.session = session, .replaces_payloads = true}, unknown);
    case SnapshotKind::want: return decode_want(reader, session);
    case SnapshotKind::chunk: return decode_chunk(reader, session, message);
    case SnapshotKind::compressed_chunk: return decode_compressed_chunk(reader, session, message);
    case SnapshotKind::end: return decode_end(reader, session);
    case SnapshotKind::probe: return decode_snapshot_probe(reader, session);
  }
  return std::nullopt;
}

}  // namespace

std::vector<Buffer> encode_snapshot_message(const SnapshotMessage& message) {
  Encoder encoder;
  std::visit(encoder, message);
  return std::move(encoder.parts);
}

std::optional<SnapshotMessage> decode_snapshot_message(const Buffer& bytes, codec::UnknownField* unknown) {
  codec::Reader reader(bytes.view());
  const auto kind = static_cast<SnapshotKind>(reader.u8());
  const SnapshotSession session = reader.varint();
  if (!reader.ok() || session == 0) {
    return std::nullopt;
  }
  std::optional<SnapshotMessage> message = decode_kind(kind, reader, session, bytes, unknown);
  if (!message) {
    return std::nullopt;
  }
  codec::AddedFields added;
  const auto added_number = [&](std::uint64_t field) {
    return codec::Reader(added.find(reader, field).value_or(ByteView())).varint();
  };
  if (auto* const want = std::get_if<SnapshotChunkRequest>(&*message)) {
    want->accepts_compressed = added.find(reader, kAcceptsCompressedField).has_value();
    want->round = added_number(kRoundField);
  } else if (auto* const offer = std::get_if<SnapshotOffer>(&*message)) {
    offer->size_bytes = std::min(added_number(kSizeField), kMaxSizeBytes);
  } else if (auto* const end = std::get_if<SnapshotEnd>(&*message)) {
    end->missing_bytes = std::min(added_number(kMissingBytesField), kMaxSizeBytes);
  }
  if (added.finish(reader)) {
    return message;
  }
  if (unknown != nullptr) {
    *unknown = added.unknown();
  }
  return std::nullopt;
}

std::uint32_t chunk_checksum(std::span<const Sizes> sizes, ByteView bytes) {
  codec::Writer shape;
  for (const Sizes& one : sizes) {
    shape.varint(one.key);
    shape.varint(one.value);
  }
  return codec::crc32c(bytes, codec::crc32c(shape.view()));
}

std::uint32_t extend_checksum(std::uint32_t before, std::uint32_t chunk) {
  std::array<char, 4> raw{};
  for (std::size_t i = 0; i < raw.size(); ++i) {
    raw[i] = static_cast<char>(static_cast<unsigned char>(chunk >> (8 * i)));
  }
  return codec::crc32c({raw.data(), raw.size()}, before);
}

}  // namespace quorate::group
