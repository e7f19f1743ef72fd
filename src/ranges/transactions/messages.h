#pragma once
// The messages between the Transactions objects of two nodes. Requests go to the range table's leader. Any message may
// be lost, delayed or duplicated. Layout: docs/internals/formats/ranges.md.

#include <compare>
#include <cstdint>
#include <optional>
#include <variant>
#include <vector>

#include "base/bytes.h"
#include "base/ids.h"
#include "ranges/mvcc/reply.h"

namespace quorate::ranges {

/// Identifies a call on the requesting node.
struct CallId {
  Incarnation incarnation{};
  std::uint64_t ticket = 0;
  friend auto operator<=>(const CallId&, const CallId&) = default;
};

struct TimestampRequest {
  CallId call{};
  std::uint32_t count = 0;
  mvcc::Timestamp floor = 0;  ///< the returned timestamps must be greater than this
};
struct TimestampResponse {
  CallId call{};
  mvcc::Timestamp last = 0;
};
struct BeginWait {
  CallId call{};
  mvcc::Wait wait{};
  std::uint64_t lasts_ms = 0;
};
struct EndWait {
  CallId call{};
};
/// The response to a BeginWait that would close a cycle.
struct DeadlockDetected {
  CallId call{};
  std::vector<mvcc::Wait> cycle{};  ///< see WaitForGraph::add()
};
/// The order of the alternatives is part of the wire format.
using TransactionMessage = std::variant<TimestampRequest, TimestampResponse, BeginWait, EndWait, DeadlockDetected>;

[[nodiscard]] Buffer encode_transaction_message(const TransactionMessage& message);
/// Returns nullopt if the message is malformed or of an unknown kind.
[[nodiscard]] std::optional<TransactionMessage> decode_transaction_message(ByteView bytes);

}  // namespace quorate::ranges
