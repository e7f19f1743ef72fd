#include "consensus/multipaxos/wire.h"

#include <type_traits>

#include "consensus/contract/message_fields.h"

namespace quorate::multipaxos {
namespace {

/// Lists the fields of a message for both encoding and decoding: `io` is a writer or a reader.
constexpr auto kFields = [](auto& io, auto& m) {
  using M = std::remove_cvref_t<decltype(m)>;
  io.number(m.ballot);
  if constexpr (std::is_same_v<M, PreVoteRequest> || std::is_same_v<M, Decide>) {
    io.number(m.decided);
  } else if constexpr (std::is_same_v<M, PreVoteResponse>) {
    io.number(m.requested);
    io.flag(m.granted);
    io.flag(m.conditional);
  } else if constexpr (std::is_same_v<M, Prepare>) {
    io.number(m.first);
    io.flag(m.by_transfer);
    io.added(consensus::kProbeField, consensus::kProbeVersion, m.probe);
  } else if constexpr (std::is_same_v<M, Promise>) {
    io.number(m.first);
    io.number(m.decided);
    io.number(m.last);
    io.flag(m.conditional);
  } else if constexpr (std::is_same_v<M, PromisedRun>) {
    io.number(m.after);
    io.number(m.term);
    io.number(m.accepted);
  } else if constexpr (std::is_same_v<M, Refused>) {
    io.number(m.requested);
  } else if constexpr (std::is_same_v<M, Accept>) {
    io.number(m.term);
    io.number(m.decided);
  } else if constexpr (std::is_same_v<M, Accepted>) {
    io.number(m.first);
    io.number(m.last);
  } else if constexpr (std::is_same_v<M, Learned>) {
    io.number(m.first);
    io.number(m.last);
    io.number(m.until);
  } else if constexpr (std::is_same_v<M, LearnRequest> || std::is_same_v<M, Confirmed>) {
    io.number(m.first);
    io.number(m.last);
    io.number(m.term);
    if constexpr (std::is_same_v<M, LearnRequest>) {
      io.added(consensus::kProbeField, consensus::kProbeVersion, m.probe);
    }
  } else if constexpr (std::is_same_v<M, ProbeResponse>) {
    io.number(m.probe);
  } else if constexpr (std::is_same_v<M, Heartbeat>) {
    io.number(m.round);
    io.number(m.decided);
    io.number(m.own_from);
    io.number(m.min_match);
    io.flag(m.regular);
    io.added(consensus::kProbeField, consensus::kProbeVersion, m.is_probe);
  } else if constexpr (std::is_same_v<M, HeartbeatResponse>) {
    io.number(m.round);
    io.number(m.decided);
    io.number(m.durable_decided);
    io.flag(m.regular);
    io.added(consensus::kHasReadersField, 0, m.has_readers);
    io.added(consensus::kIsInRepairField, 0, m.is_in_repair);
    io.added(consensus::kHasRoomField, 0, m.has_room);
  } else if constexpr (std::is_same_v<M, DecideAck>) {
    io.number(m.durable_decided);
  } else if constexpr (std::is_same_v<M, ReadRequest>) {
    io.any(m.incarnation);
    io.number(m.number);
  } else if constexpr (std::is_same_v<M, ReadResponse>) {
    io.any(m.incarnation);
    io.number(m.number);
    io.number(m.index);
    io.flag(m.served);
  } else {
    static_assert(std::is_same_v<M, CampaignNow>);
  }
};

/// True if the message's ballot may be none. A node has no ballot until its first promise, and until then it sends only
/// PreVoteResponse.
bool may_lack_ballot(const Message& message) { return std::holds_alternative<PreVoteResponse>(message); }

}  // namespace

Buffer encode(const Message& message) { return consensus::encode_message(message, kFields); }

std::optional<Message> decode(ByteView bytes, Version version, codec::UnknownField* unknown) {
  std::optional<Message> message = consensus::decode_message<Message>(bytes, kFields, version, unknown);
  if (message && !may_lack_ballot(*message) && std::visit([](const auto& m) { return m.ballot.is_none(); }, *message)) {
    return std::nullopt;
  }
  return message;
}

}  // namespace quorate::multipaxos
