#pragma once
// The messages and calls between the Transactions objects of two nodes. Any message may be lost, delayed or
// duplicated. Layout: docs/internals/formats/ranges.md.

#include <compare>
#include <cstdint>
#include <optional>
#include <variant>
#include <vector>

#include "base/bytes.h"
#include "base/ids.h"
#include "base/version.h"
#include "ranges/mvcc/reply.h"
#include "ranges/store/descriptor.h"

namespace quorate::ranges {

/// Identifies a client's call, or a response, on its node.
struct CallId {
  Incarnation incarnation{};
  std::uint64_t ticket = 0;
  friend auto operator<=>(const CallId&, const CallId&) = default;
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
/// The order of the alternatives is part of the wire format.
using TransactionMessage = std::variant<BeginWait, EndWait, DeadlockDetected, ReplicaReadRequest, ReplicaReadResponse>;

[[nodiscard]] Buffer encode_transaction_message(const TransactionMessage& message);
/// Returns nullopt if the message is malformed or of an unknown kind.
[[nodiscard]] std::optional<TransactionMessage> decode_transaction_message(const Buffer& bytes);

// ---- calls (service/calls/member_calls.h)

/// Asks the range table's leader for consecutive timestamps.
struct OracleCall {
  static constexpr std::uint32_t kId = 7;
  static constexpr Version kFirstVersion = 6;
  struct Request {
    std::uint32_t count = 0;
    mvcc::Timestamp floor = 0;  ///< the returned timestamps must be greater than this
  };
  using Response = mvcc::Timestamp;  ///< the last of them
  static constexpr auto kRequestFields = [](auto& field, auto& request) {
    field(4, request.count);
    field.if_set(5, request.floor);
  };
  static constexpr auto kResponseFields = [](auto& field, auto& last) { field(5, last); };
};

/// Asks a node to commit nothing more at or below a timestamp, in all ranges that it leads.
struct PromiseCall {
  static constexpr std::uint32_t kId = 8;
  static constexpr Version kFirstVersion = 6;
  struct Request {
    mvcc::Timestamp ts = 0;  ///< a timestamp that the oracle has issued
    CallId last_response{};  ///< Response::id of the last response that the sender has used
  };
  struct Range {
    RangeId id{};
    Term term{};  ///< none: the requester is not a voter
    LogIndex last{};
  };
  /// In each range that the sender leads, all commits at or below `ts` have their lock or version in the log, up to the
  /// range's last reported index.
  struct Response {
    mvcc::Timestamp ts = 0;
    CallId id{};
    /// If true, `ranges` replaces all earlier reports. Otherwise it has the changes since Request::last_response.
    bool is_complete = false;
    std::vector<Range> ranges{};
  };

  static constexpr auto kIdFields = [](auto& field, auto& id) {
    field.if_set(1, id.incarnation);
    field.if_set(2, id.ticket);
  };
  static constexpr auto kRangeFields = [](auto& field, auto& range) {
    field.if_set(1, range.id);
    field.if_set(2, range.term);
    field.if_set(3, range.last);
  };
  static constexpr auto kRequestFields = [](auto& field, auto& request) {
    field.if_set(5, request.ts);
    field(8, request.last_response, kIdFields);
  };
  static constexpr auto kResponseFields = [](auto& field, auto& response) {
    field.if_set(4, response.is_complete);
    field.if_set(5, response.ts);
    field(7, response.ranges, kRangeFields);
    field(8, response.id, kIdFields);
  };
};

}  // namespace quorate::ranges
