#include "consensus/multipaxos/acceptor_state.h"

#include "codec/reader.h"
#include "codec/writer.h"

namespace quorate::multipaxos {
namespace {

constexpr std::uint8_t kLayout = 1;

}  // namespace

Buffer encode(const AcceptorState& state) {
  codec::Writer writer;
  writer.u8(kLayout);
  writer.varint(state.promised.value());
  writer.varint(state.proposer.value());
  writer.varint(state.votes.size());
  for (const TermRuns::Run& vote : state.votes) {
    writer.varint(vote.first.value());
    writer.varint(vote.last.value());
    writer.varint(vote.term.value());
  }
  return writer.take_buffer();
}

std::optional<AcceptorState> decode_acceptor_state(ByteView bytes, codec::UnknownField* unknown) {
  AcceptorState state;
  if (bytes.empty()) {
    return state;
  }
  codec::Reader reader(bytes);
  if (reader.u8() != kLayout) {
    return std::nullopt;
  }
  state.promised = Term(reader.varint());
  state.proposer = NodeId(reader.varint());
  LogIndex previous_last;
  for (std::uint64_t count = reader.varint(); count > 0 && reader.ok(); --count) {
    const LogIndex first(reader.varint());
    const LogIndex last(reader.varint());
    if (!reader.ok() || first <= previous_last || last < first) {
      return std::nullopt;
    }
    state.votes.push_back({first, last, Term(reader.varint())});
    previous_last = last;
  }
  return codec::skip_added_fields(reader, unknown) ? std::optional(std::move(state)) : std::nullopt;
}

Buffer encode_decided(LogIndex decided) {
  codec::Writer writer;
  writer.varint(decided.value());
  return writer.take_buffer();
}

std::optional<LogIndex> decode_decided(ByteView bytes, codec::UnknownField* unknown) {
  codec::Reader reader(bytes);
  const LogIndex decided(reader.varint());
  return codec::skip_added_fields(reader, unknown) ? std::optional(decided) : std::nullopt;
}

}  // namespace quorate::multipaxos
