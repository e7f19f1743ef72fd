#pragma once
// The transaction state in the range table of a transactional key space: the timestamp window, the safe points and the
// service safe points. Times are physical parts of timestamps, in milliseconds.
//
// Invariants:
//   1. Windows of different holders do not overlap, and later ones are higher.
//   2. safe_point <= txn_safe_point, and neither ever decreases.
//   3. No service safe point is below txn_safe_point.
// A value. Its commands are idempotent.

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <variant>
#include <vector>

#include "base/bytes.h"
#include "base/ids.h"
#include "ranges/mvcc/timestamp.h"

namespace quorate::ranges {

inline constexpr std::size_t kMaxServiceSafePoints = 64;
inline constexpr std::size_t kMaxServiceIdBytes = 256;

/// A time interval whose timestamps only the holder may issue.
struct TimestampWindow {
  NodeId holder{};
  Incarnation incarnation{};
  std::uint64_t begin_ms = 0;
  std::uint64_t end_ms = 0;   ///< exclusive; no timestamp at or above it has been issued
  std::uint64_t time_ms = 0;  ///< the cluster's time when the window was reserved or last extended
  friend bool operator==(const TimestampWindow&, const TimestampWindow&) = default;
};

struct ServiceSafePoint {
  std::string name{};
  mvcc::Timestamp at = 0;
  std::uint64_t expires_ms = 0;
};

/// Reserves timestamps for `node`. If this incarnation of the node holds the current window, the window is extended.
/// Otherwise the node gets a new window, which begins after the current window. Ignored if `time_ms` is before
/// TimestampWindow::time_ms.
struct ReserveWindow {
  NodeId node{};
  Incarnation incarnation{};
  std::uint64_t time_ms = 0;
  std::uint64_t length_ms = 0;
};
/// Removes expired service safe points, then sets this one, unless it is below txn_safe_point or kMaxServiceSafePoints
/// is reached.
struct SetServiceSafePoint {
  ServiceSafePoint service_safe_point{};  ///< if already expired, just removes the entry with the same name
  std::uint64_t time_ms = 0;
};
/// Records the GC safe point that a client has requested.
struct RequestSafePoint {
  mvcc::Timestamp at = 0;
  std::uint64_t time_ms = 0;
};
/// Removes expired service safe points, then raises txn_safe_point, at most to the lowest remaining service safe point.
struct RaiseTxnSafePoint {
  mvcc::Timestamp to = 0;
  std::uint64_t time_ms = 0;
};
/// Raises the GC safe point. The proposer guarantees that every range has applied a transaction safe point of `to`, and
/// has no lock below it.
struct RaiseSafePoint {
  mvcc::Timestamp to = 0;
};
/// The encoding depends on the order of the alternatives, so add new commands at the end.
using TransactionCommand =
    std::variant<ReserveWindow, SetServiceSafePoint, RequestSafePoint, RaiseTxnSafePoint, RaiseSafePoint>;

struct TransactionState {
  TimestampWindow timestamp_window{};
  /// A transaction with a lower start_ts cannot take new locks in a range that has applied this value.
  mvcc::Timestamp txn_safe_point = 0;
  /// The GC safe point: reads at a lower timestamp may be rejected, and versions that only such reads need may be
  /// removed.
  mvcc::Timestamp safe_point = 0;
  mvcc::Timestamp wanted = 0;                           ///< the highest safe point that a client has requested
  std::uint64_t wanted_ms = 0;                          ///< when `wanted` was requested
  std::vector<ServiceSafePoint> service_safe_points{};  ///< ascending by ServiceSafePoint::at

  void apply(const TransactionCommand& command);
  /// The lowest service safe point that has not expired; null if there is none.
  [[nodiscard]] const ServiceSafePoint* min_service_safe_point(std::uint64_t time_ms) const;
};

/// Serialization, as in docs/internals/formats/ranges.md. The decoders return nullopt if the bytes are malformed.
[[nodiscard]] std::string encode_transaction_command(const TransactionCommand& command);
[[nodiscard]] std::optional<TransactionCommand> decode_transaction_command(ByteView bytes);
[[nodiscard]] std::string encode_transaction_state(const TransactionState& state);
[[nodiscard]] std::optional<TransactionState> decode_transaction_state(ByteView bytes);

}  // namespace quorate::ranges
