#include "consensus/replicated_log/hard_state.h"

#include "codec/reader.h"
#include "codec/writer.h"

namespace quorate::consensus {
namespace {

constexpr std::uint8_t kHardStateLayout = 1;

}  // namespace

Buffer encode(const HardState& state) {
  codec::Writer writer;
  writer.u8(kHardStateLayout);
  writer.varint(state.term.value());
  writer.varint(state.vote.value());
  return writer.take_buffer();
}

std::optional<HardState> decode_hard_state(ByteView bytes, codec::UnknownField* unknown) {
  if (bytes.empty()) {
    return HardState{};
  }
  codec::Reader reader(bytes);
  const std::uint8_t layout = reader.u8();
  const Term term(reader.varint());
  const NodeId vote(reader.varint());
  if (layout != kHardStateLayout || !codec::skip_added_fields(reader, unknown)) {
    return std::nullopt;
  }
  return HardState{term, vote};
}

Buffer state_after_snapshot(EntryId snapshot) { return encode(HardState{.term = snapshot.term}); }

}  // namespace quorate::consensus
