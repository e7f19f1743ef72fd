#include "ranges/transactions/messages.h"

#include <utility>

#include "base/match.h"
#include "codec/field_writer.h"
#include "codec/proto_fields.h"

namespace quorate::ranges {
namespace {

/// The encoded kind of a message: its position in the TransactionMessage variant, counted from 1.
enum TransactionMessageKind : std::uint8_t {
  kTimestampRequest = 1,
  kTimestampResponse,
  kBeginWait,
  kEndWait,
  kDeadlockDetected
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

}  // namespace

Buffer encode_transaction_message(const TransactionMessage& message) {
  const CallId call = std::visit([](const auto& one) { return one.call; }, message);
  codec::FieldWriter out;
  out.number(1, message.index() + 1).number(2, call.incarnation.value()).number(3, call.ticket);
  std::visit(
      Match{[&](const TimestampRequest& one) { out.number(4, one.count).number_if_set(5, one.floor); },
            [&](const TimestampResponse& one) { out.number(5, one.last); },
            [&](const BeginWait& one) { write_wait(one.wait, out.number(4, one.lasts_ms)); }, [](const EndWait&) {},
            [&](const DeadlockDetected& one) {
              for (const mvcc::Wait& wait : one.cycle) {
                write_wait(wait, out);
              }
            }},
      message);
  return out.take_buffer();
}

std::optional<TransactionMessage> decode_transaction_message(ByteView bytes) {
  std::uint64_t kind = 0;
  std::uint64_t incarnation = 0;
  CallId call;
  std::uint64_t number = 0;
  mvcc::Timestamp ts = 0;
  std::vector<mvcc::Wait> waits;
  if (!codec::read_fields<1, 2, 3, 4, 5>(bytes, kind, incarnation, call.ticket, number, ts) ||
      !read_waits(bytes, waits) || (waits.empty() && (kind == kBeginWait || kind == kDeadlockDetected))) {
    return std::nullopt;
  }
  call.incarnation = Incarnation(incarnation);
  switch (kind) {
    case kTimestampRequest: return TimestampRequest{call, static_cast<std::uint32_t>(number), ts};
    case kTimestampResponse: return TimestampResponse{call, ts};
    case kBeginWait: return BeginWait{call, std::move(waits.front()), number};
    case kEndWait: return EndWait{call};
    case kDeadlockDetected: return DeadlockDetected{call, std::move(waits)};
    default: return std::nullopt;
  }
}

}  // namespace quorate::ranges
