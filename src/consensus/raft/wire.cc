#include "consensus/raft/wire.h"

#include <type_traits>

#include "consensus/contract/message_fields.h"

namespace quorate::raft {
namespace {

/// Lists the fields of a message for both encoding and decoding: `io` is a writer or a reader.
constexpr auto kFields = [](auto& io, auto& m) {
  using M = std::remove_cvref_t<decltype(m)>;
  io.number(m.term);
  if constexpr (std::is_same_v<M, PreVoteRequest>) {
    io.entry(m.last);
  } else if constexpr (std::is_same_v<M, PreVoteResponse>) {
    io.number(m.requested);
    io.flag(m.granted);
    io.flag(m.conditional);
  } else if constexpr (std::is_same_v<M, VoteRequest>) {
    io.entry(m.last);
    io.flag(m.by_transfer);
  } else if constexpr (std::is_same_v<M, VoteResponse>) {
    io.flag(m.granted);
    io.flag(m.conditional);
  } else if constexpr (std::is_same_v<M, AppendEntries>) {
    io.entry(m.previous);
    io.number(m.commit);
  } else {
    consensus::common_fields(io, m);
  }
};

/// Only a node that was never in an election has no term. Such a node sends only PreVoteResponse.
bool may_lack_term(const Message& message) { return std::holds_alternative<PreVoteResponse>(message); }

}  // namespace

Buffer encode(const Message& message) { return consensus::encode_message(message, kFields); }

std::optional<Message> decode(ByteView bytes, Version version, codec::UnknownField* unknown) {
  std::optional<Message> message = consensus::decode_message<Message>(bytes, kFields, version, unknown);
  if (message && !may_lack_term(*message) && std::visit([](const auto& m) { return m.term.is_none(); }, *message)) {
    return std::nullopt;
  }
  return message;
}

}  // namespace quorate::raft
