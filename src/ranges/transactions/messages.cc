#include "ranges/transactions/messages.h"

#include "base/match.h"
#include "codec/field_list.h"

namespace quorate::ranges {
namespace {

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
    [](auto& field, codec::Is<TransactionMessage> auto& message) { field.tagged(1, message); },
    [](auto& field, codec::Is<TimestampRequest> auto& one) {
      describe_call(field, one.call);
      field(4, one.count);
      field.if_set(5, one.floor);
    },
    [](auto& field, codec::Is<TimestampResponse> auto& one) {
      describe_call(field, one.call);
      field(5, one.last);
    },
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
    [](auto& field, codec::Is<SafeTimestampRequest> auto& one) {
      describe_call(field, one.call);
      field.if_set(5, one.ts);
      field(8, one.last_response);
    },
    [](auto& field, codec::Is<SafeTimestampResponse> auto& one) {
      describe_call(field, one.call);
      field.if_set(4, one.is_complete);
      field.if_set(5, one.ts);
      field(7, one.ranges);
      field(8, one.id);
    },
    // The parts of these messages:
    [](auto& field, codec::Is<mvcc::Wait> auto& one) { field.in_order(one.start_ts, one.holder_ts, one.key); },
    [](auto& field, codec::Is<CallId> auto& one) { in_order_if_set(field, one.incarnation, one.ticket); },
    [](auto& field, codec::Is<ReplicaReadRequest::Read> auto& one) { in_order_if_set(field, one.ticket, one.request); },
    [](auto& field, codec::Is<ReplicaReadResponse::Read> auto& one) { in_order_if_set(field, one.ticket, one.term); },
    [](auto& field, codec::Is<SafeTimestampResponse::Range> auto& one) {
      in_order_if_set(field, one.id, one.term, one.last);
    }};

}  // namespace

Buffer encode_transaction_message(const TransactionMessage& message) {
  return codec::encode_to_buffer(message, kTransactionMessageFields);
}

std::optional<TransactionMessage> decode_transaction_message(const Buffer& bytes) {
  std::optional<TransactionMessage> message =
      codec::decode_message<TransactionMessage>(bytes.view(), kTransactionMessageFields, &bytes);
  // A wait is kept for seconds, and must not hold on to the block in which it was received.
  if (auto* const begin = message ? std::get_if<BeginWait>(&*message) : nullptr) {
    begin->wait.key = Buffer::copy_of(begin->wait.key.view());
  }
  return message;
}

}  // namespace quorate::ranges
