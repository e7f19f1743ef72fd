#include "ranges/transactions/messages.h"

#include "base/match.h"
#include "codec/field_list.h"

namespace quorate::ranges {
namespace {

/// The kind of the first alternative of TransactionMessage. Kinds 1, 2, 8 and 9 are reserved.
constexpr std::size_t kFirstTransactionKind = 3;
constexpr auto kTransactionKindField = [](auto& field, auto& kind) { field(1, kind); };

/// Gives the values the numbers 1, 2, 3 and so on, and omits those that are zero or empty.
void in_order_if_set(auto& field, auto&... values) {
  std::uint32_t number = 0;
  (field.if_set(++number, values), ...);
}

/// Every message has these fields after its kind.
void describe_call(auto& field, auto& call) {
  field(2, call.incarnation);
  field(3, call.ticket);
}

constexpr Match kTransactionMessageFields{
    [](auto& field, codec::Is<BeginWait> auto& one) {
      describe_call(field, one.call);
      field(4, one.lasts_ms);
      field(6, one.wait);
      field.require_field(6);
    },
    [](auto& field, codec::Is<EndWait> auto& one) { describe_call(field, one.call); },
    [](auto& field, codec::Is<DeadlockDetected> auto& one) {
      describe_call(field, one.call);
      field(6, one.cycle);
      field.require([&] { return !one.cycle.empty(); });
    },
    [](auto& field, codec::Is<ReplicaReadRequest> auto& one) {
      describe_call(field, one.call);
      field(7, one.reads);
    },
    [](auto& field, codec::Is<ReplicaReadResponse> auto& one) {
      describe_call(field, one.call);
      field(7, one.reads);
    },
    // The parts of these messages:
    [](auto& field, codec::Is<mvcc::Wait> auto& one) { field.in_order(one.start_ts, one.holder_ts, one.key); },
    [](auto& field, codec::Is<ReplicaReadRequest::Read> auto& one) { in_order_if_set(field, one.ticket, one.request); },
    [](auto& field, codec::Is<ReplicaReadResponse::Read> auto& one) { in_order_if_set(field, one.ticket, one.term); }};

}  // namespace

Buffer encode_transaction_message(const TransactionMessage& message) {
  const std::string kind = codec::encode_message(kFirstTransactionKind + message.index(), kTransactionKindField);
  return std::visit([&kind](const auto& one) { return codec::encode_to_buffer(one, kTransactionMessageFields, kind); },
                    message);
}

std::optional<TransactionMessage> decode_transaction_message(const Buffer& bytes) {
  const std::size_t kind = codec::decode_message<std::size_t>(bytes.view(), kTransactionKindField).value_or(0);
  const auto decode = [&bytes](auto& one) {
    return codec::decode_into(bytes.view(), one, kTransactionMessageFields, &bytes);
  };
  TransactionMessage message;
  if (kind < kFirstTransactionKind || !codec::select_alternative(message, kind - kFirstTransactionKind) ||
      !std::visit(decode, message)) {
    return std::nullopt;
  }
  // A wait is kept for seconds, and must not hold on to the block in which it was received.
  if (auto* const begin = std::get_if<BeginWait>(&message)) {
    begin->wait.key = Buffer::copy_of(begin->wait.key.view());
  }
  return message;
}

}  // namespace quorate::ranges
