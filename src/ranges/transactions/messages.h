#pragma once
// The messages between the Transactions objects of two nodes. Any message may
// be lost, delayed or duplicated. Layout: docs/internals/formats/ranges.md.

#include <compare>
#include <cstdint>
#include <optional>
#include <variant>
#include <vector>

#include "base/bytes.h"
#include "base/ids.h"
#include "ranges/mvcc/reply.h"
#include "ranges/store/descriptor.h"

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
/// A follower tells the leader of some ranges which gets and scans it is about to serve.
struct ReplicaReadRequest {
  struct Read {
    std::uint64_t ticket = 0;
    Buffer request{};  ///< an encoded Request
  };
  CallId call{};  ///< only the incarnation is set
  std::vector<Read> reads{};
};
/// The leader has recorded these reads, and has applied all commits that they had to wait for.
struct ReplicaReadResponse {
  struct Read {
    std::uint64_t ticket = 0;
    Term term{};  ///< the term in which it recorded the read; none: the read is refused
  };
  CallId call{};  ///< as in the request
  std::vector<Read> reads{};
};
/// Asks a node to commit nothing more at or below `ts`, in all ranges that it leads.
struct SafeTimestampRequest {
  CallId call{};
  mvcc::Timestamp ts = 0;  ///< a timestamp that the oracle has issued
  CallId last_response{};  ///< SafeTimestampResponse::id of the last response that the sender has used
};
/// In each range that the sender leads, all commits at or below `ts` have their lock or version in the log, up to the
/// range's last reported index.
struct SafeTimestampResponse {
  struct Range {
    RangeId id{};
    Term term{};  ///< none: the requester is not a voter
    LogIndex last{};
  };
  CallId call{};
  mvcc::Timestamp ts = 0;
  CallId id{};
  /// If true, `ranges` replaces all earlier reports. Otherwise it has the changes since the request's `last_response`.
  bool is_complete = false;
  std::vector<Range> ranges{};
};
/// The order of the alternatives is part of the wire format.
using TransactionMessage =
    std::variant<TimestampRequest, TimestampResponse, BeginWait, EndWait, DeadlockDetected, ReplicaReadRequest,
                 ReplicaReadResponse, SafeTimestampRequest, SafeTimestampResponse>;

[[nodiscard]] Buffer encode_transaction_message(const TransactionMessage& message);
/// Returns nullopt if the message is malformed or of an unknown kind.
[[nodiscard]] std::optional<TransactionMessage> decode_transaction_message(const Buffer& bytes);

}  // namespace quorate::ranges
