#pragma once
// The objects that the parts of a node's transactions share. Owned by Transactions, on the loop.

#include <algorithm>
#include <cstdint>

#include "ranges/service/extension.h"
#include "ranges/transactions/messages.h"
#include "ranges/transactions/transactions.h"

namespace quorate::ranges {

struct TransactionContext : ExtensionContext {
  [[nodiscard]] const TransactionState& state() const { return range_table.table().transactions; }
  /// Null unless this node leads the range.
  [[nodiscard]] const LocalRange* led(RangeId id) const {
    const LocalRange* range = ranges.find(id);
    return range != nullptr && range->is_leader && !range->state().is_uninitialized() ? range : nullptr;
  }
  /// False if it was certainly not sent. A message to this node itself is handled inside the call.
  bool send(NodeId to, const TransactionMessage& message) const {
    return range_table.send(to, ExtensionMessage{encode_transaction_message(message)});
  }
  /// A page begins with the last key of the page before, so it needs room for another.
  [[nodiscard]] std::uint32_t locks_per_page() const { return std::max(options.locks_per_page, 2U); }
  /// No new work begins that nobody has asked for.
  [[nodiscard]] bool is_ending() const { return context.pending_calls.is_stopped() || context.is_stopping; }
  /// For the table of each part.
  [[nodiscard]] service::CallOptions call_options() const {
    return context.client_call_options(/*max_bytes=*/64U << 20);
  }

  KeySpace& key_space;
  const TransactionOptions options;
  TransactionCounts counts{};
};

/// The reply to a request that a part's table has not accepted.
[[nodiscard]] inline Reply rejection_of(CallStatus status) {
  return status == CallStatus::stopped ? Reply{.code = ReplyCode::unavailable, .reason = "this node stops"}
                                       : Reply{.code = ReplyCode::busy, .reason = "too many requests wait on this node"};
}

}  // namespace quorate::ranges
