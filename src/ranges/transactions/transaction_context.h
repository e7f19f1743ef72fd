#pragma once
// The objects that the components of Transactions share. Owned by Transactions, on the loop.

#include <algorithm>
#include <cstdint>

#include "ranges/service/key_space_extension.h"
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
  /// Sends a message; returns false if it was certainly not sent. A message to this node is handled synchronously.
  bool send(NodeId to, const TransactionMessage& message) const {
    return range_table.send(to, ExtensionMessage{encode_transaction_message(message)});
  }
  /// At least 2: a page of a lock scan repeats the last key of the previous page, so pages of 1 would never advance.
  [[nodiscard]] std::uint32_t locks_per_page() const { return std::max(options.locks_per_page, 2U); }
  /// True while the node is stopping. No new background work starts then.
  [[nodiscard]] bool is_ending() const { return context.pending_calls.is_stopped() || context.is_stopping; }
  /// Options for each component's call table.
  [[nodiscard]] service::CallOptions call_options() const {
    return context.client_call_options(/*max_bytes=*/64U << 20);
  }

  KeySpace& key_space;
  const TransactionOptions options;
  TransactionCounts counts{};
  mvcc::Timestamp read_safe_point = 0;  ///< the safe point as of TransactionOptions::gc_delay ago; set by the GcWorker
  service::MemberCalls member_calls{
      {.self = context.self,
       .incarnation = context.incarnation,
       .clock = context.clock,
       .loop = context.loop,
       .cluster_version = [this] { return range_table.cluster_version(); },
       .send = [this](NodeId to, const Buffer& bytes) { return range_table.send(to, ExtensionMessage{bytes}); }}};
};

/// The reply to a request that a component's call table has not accepted.
[[nodiscard]] inline Reply rejection_of(CallStatus status) {
  return status == CallStatus::stopped
             ? Reply{.code = ReplyCode::unavailable, .reason = "this node is stopping"}
             : Reply{.code = ReplyCode::busy, .reason = "too many requests are pending on this node"};
}

}  // namespace quorate::ranges
