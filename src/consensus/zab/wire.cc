#include "consensus/zab/wire.h"

#include <type_traits>

#include "consensus/contract/message_fields.h"

namespace quorate::zab {
namespace {

/// Lists the fields of a message for both encoding and decoding: `io` is a writer or a reader.
constexpr auto kFields = [](auto& io, auto& m) {
  using M = std::remove_cvref_t<decltype(m)>;
  io.number(m.term);
  if constexpr (std::is_same_v<M, Notification>) {
    io.entry(m.last);
  } else if constexpr (std::is_same_v<M, NotificationResponse>) {
    io.number(m.requested);
    io.flag(m.granted);
    io.flag(m.conditional);
  } else if constexpr (std::is_same_v<M, NewEpoch>) {
    io.flag(m.by_transfer);
  } else if constexpr (std::is_same_v<M, AckEpoch>) {
    io.entry(m.last);
    io.flag(m.promised);
    io.flag(m.conditional);
  } else if constexpr (std::is_same_v<M, Sync>) {
    io.entry(m.previous);
    io.number(m.commit);
  } else if constexpr (std::is_same_v<M, Broadcast>) {
    io.number(m.previous);
    io.number(m.commit);
  } else {
    consensus::common_fields(io, m);
  }
};

/// Only the messages of phase 0 can come from a node that has not accepted any epoch yet.
bool may_lack_epoch(const Message& message) {
  return std::holds_alternative<Notification>(message) || std::holds_alternative<NotificationResponse>(message);
}

}  // namespace

Buffer encode(const Message& message) { return consensus::encode_message(message, kFields); }

std::optional<Message> decode(ByteView bytes, Version version, codec::UnknownField* unknown) {
  std::optional<Message> message = consensus::decode_message<Message>(bytes, kFields, version, unknown);
  if (message && !may_lack_epoch(*message) && std::visit([](const auto& m) { return m.term.is_none(); }, *message)) {
    return std::nullopt;
  }
  return message;
}

}  // namespace quorate::zab
