#include "consensus/paxos/cell.h"

#include "codec/reader.h"
#include "codec/writer.h"

namespace quorate::paxos {
namespace {

constexpr std::uint8_t kLayout = 1;
constexpr std::uint8_t kDecidedFlag = 1;
constexpr std::uint8_t kAddedFieldsFlag = 2;  // only later versions set this flag

void write(codec::Writer& writer, const Ballot& ballot) {
  writer.varint(ballot.round);
  writer.varint(ballot.proposer.value());
  writer.varint(ballot.incarnation.value());
}

Ballot read(codec::Reader& reader) {
  Ballot ballot;
  ballot.round = reader.varint();
  ballot.proposer = NodeId(reader.varint());
  ballot.incarnation = Incarnation(reader.varint());
  if (ballot.round == 0 ? ballot != Ballot() : ballot.round > Ballot::kMaxRound) {
    reader.set_failed();
  }
  return ballot;
}

}  // namespace

Buffer encode(const AcceptorCell& cell) {
  codec::Writer writer;
  writer.reserve(2 + 6 * codec::kMaxVarintBytes + cell.value.size());
  writer.u8(kLayout);
  writer.u8(cell.decided ? kDecidedFlag : 0);
  write(writer, cell.promised);
  write(writer, cell.accepted);
  writer.bytes(cell.value.view());
  return writer.take_buffer();
}

std::optional<AcceptorCell> decode_cell(const Buffer& blob, codec::UnknownField* unknown) {
  codec::Reader reader(blob.view());
  if (reader.u8() != kLayout) {
    return std::nullopt;
  }
  const std::uint8_t flags = reader.u8();
  AcceptorCell cell;
  cell.promised = read(reader);
  cell.accepted = read(reader);
  cell.decided = (flags & kDecidedFlag) != 0;
  if ((flags & ~(kDecidedFlag | kAddedFieldsFlag)) != 0 ||
      ((flags & kAddedFieldsFlag) != 0 && !codec::skip_sized_added_fields(reader, unknown))) {
    return std::nullopt;
  }
  const ByteView value = reader.rest();
  // Only a cell that has accepted or decided something has a value.
  const bool has_stray_value = !value.empty() && !cell.decided && cell.accepted.is_none();
  if (!reader.finished() || has_stray_value) {
    return std::nullopt;
  }
  if (!value.empty()) {
    cell.value = blob.slice_of(value);
  }
  return cell;
}

Buffer encode_floor(const Ballot& floor) {
  codec::Writer writer;
  writer.u8(kLayout);
  write(writer, floor);
  return writer.take_buffer();
}

std::optional<Ballot> decode_floor(ByteView blob, codec::UnknownField* unknown) {
  if (blob.empty()) {
    return Ballot();
  }
  codec::Reader reader(blob);
  if (reader.u8() != kLayout) {
    return std::nullopt;
  }
  const Ballot floor = read(reader);
  return codec::skip_added_fields(reader, unknown) ? std::optional(floor) : std::nullopt;
}

}  // namespace quorate::paxos
