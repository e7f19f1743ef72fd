#include "ranges/transactions/messages.h"

#include <utility>

#include "base/match.h"
#include "codec/field_writer.h"
#include "codec/proto_fields.h"
#include "ranges/store/field_codec.h"

namespace quorate::ranges {
namespace fields {

// The fields of these messages follow the common ones, 1 to 3.
void describe(auto& field, Is<CallId> auto& one) { in_order(field, one.incarnation, one.ticket); }
void describe(auto& field, Is<ReplicaReadRequest::Read> auto& one) { in_order(field, one.ticket, one.request); }
void describe(auto& field, Is<ReplicaReadRequest> auto& one) { field(7, one.reads); }
void describe(auto& field, Is<ReplicaReadResponse::Read> auto& one) { in_order(field, one.ticket, one.term); }
void describe(auto& field, Is<ReplicaReadResponse> auto& one) { field(7, one.reads); }
void describe(auto& field, Is<SafeTimestampRequest> auto& one) {
  field(5, one.ts);
  field(8, one.last_response);
}
void describe(auto& field, Is<SafeTimestampResponse::Range> auto& one) { in_order(field, one.id, one.term, one.last); }
void describe(auto& field, Is<SafeTimestampResponse> auto& one) {
  field(4, one.is_complete);
  field(5, one.ts);
  field(7, one.ranges);
  field(8, one.id);
}

}  // namespace fields

namespace {

/// The encoded kind of a message: its position in the TransactionMessage variant, counted from 1.
enum TransactionMessageKind : std::uint8_t {
  kTimestampRequest = 1,
  kTimestampResponse,
  kBeginWait,
  kEndWait,
  kDeadlockDetected,
  kReplicaReadRequest,
  kReplicaReadResponse,
  kSafeTimestampRequest,
  kSafeTimestampResponse
};

void write_wait(const mvcc::Wait& wait, codec::FieldWriter& out) {
  out.bytes(6,
            codec::FieldWriter().number(1, wait.start_ts).number(2, wait.holder_ts).bytes(3, wait.key.view()).take());
}

bool read_waits(ByteView message, std::vector<mvcc::Wait>& waits) {
  for (codec::FieldReader field(message); field.next();) {
    if (!field.is_bytes(6)) {
      continue;
    }
    mvcc::Wait& wait = waits.emplace_back();
    ByteView key;
    if (!codec::read_fields<1, 2, 3>(field.bytes(), wait.start_ts, wait.holder_ts, key)) {
      return false;
    }
    wait.key = Buffer::copy_of(key);
  }
  return true;
}

template <class Message>
std::optional<TransactionMessage> decode_described(const Buffer& bytes, CallId call) {
  Message message{call};
  return fields::decode(bytes, message) ? std::optional<TransactionMessage>(std::move(message)) : std::nullopt;
}

}  // namespace

Buffer encode_transaction_message(const TransactionMessage& message) {
  const CallId call = std::visit([](const auto& one) { return one.call; }, message);
  codec::FieldWriter out;
  out.number(1, message.index() + 1).number(2, call.incarnation.value()).number(3, call.ticket);
  Buffer described;
  std::visit(
      Match{[&](const TimestampRequest& one) { out.number(4, one.count).number_if_set(5, one.floor); },
            [&](const TimestampResponse& one) { out.number(5, one.last); },
            [&](const BeginWait& one) { write_wait(one.wait, out.number(4, one.lasts_ms)); }, [](const EndWait&) {},
            [&](const DeadlockDetected& one) {
              for (const mvcc::Wait& wait : one.cycle) {
                write_wait(wait, out);
              }
            },
            [&](const auto& one) { described = fields::encode(one); }},
      message);
  return Buffer::adopt(out.take().append(described.view()));
}

std::optional<TransactionMessage> decode_transaction_message(const Buffer& bytes) {
  std::uint64_t kind = 0;
  std::uint64_t incarnation = 0;
  CallId call;
  std::uint64_t number = 0;
  mvcc::Timestamp ts = 0;
  std::vector<mvcc::Wait> waits;
  if (!codec::read_fields<1, 2, 3, 4, 5>(bytes.view(), kind, incarnation, call.ticket, number, ts) ||
      !read_waits(bytes.view(), waits)) {
    return std::nullopt;
  }
  if (waits.empty() && (kind == kBeginWait || kind == kDeadlockDetected)) {
    return std::nullopt;
  }
  call.incarnation = Incarnation(incarnation);
  switch (kind) {
    case kTimestampRequest: return TimestampRequest{call, static_cast<std::uint32_t>(number), ts};
    case kTimestampResponse: return TimestampResponse{call, ts};
    case kBeginWait: return BeginWait{call, std::move(waits.front()), number};
    case kEndWait: return EndWait{call};
    case kDeadlockDetected: return DeadlockDetected{call, std::move(waits)};
    case kReplicaReadRequest: return decode_described<ReplicaReadRequest>(bytes, call);
    case kReplicaReadResponse: return decode_described<ReplicaReadResponse>(bytes, call);
    case kSafeTimestampRequest: return decode_described<SafeTimestampRequest>(bytes, call);
    case kSafeTimestampResponse: return decode_described<SafeTimestampResponse>(bytes, call);
    default: return std::nullopt;
  }
}

}  // namespace quorate::ranges
