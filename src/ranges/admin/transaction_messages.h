#pragma once
// The calls that only a transactional key space has, with their requests and responses. See messages.h.
//
// Plain value types. Layout: docs/internals/formats/operator_calls.md. Each decoder returns nullopt if the bytes are
// malformed.

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "ranges/transactions/transactions.h"

namespace quorate::ranges {

/// Any user may make this call. Response: TransactionsReport.
inline constexpr std::string_view kReportCall = "report";
// The following calls require root permissions. They may be retried after ErrorCode::busy.
inline constexpr std::string_view kTimestampCall = "timestamp";  ///< request: a timestamp; response: a greater one
/// Request: ServiceSafePointCommand; response: see Transactions::set_service_safe_point().
inline constexpr std::string_view kServiceSafePointCall = "hold";
inline constexpr std::string_view kGcCall = "gc";      ///< request and response: see Transactions::raise_safe_point()
inline constexpr std::string_view kPageCall = "page";  ///< request: PageQuery; response: Reply

struct ServiceSafePointCommand {
  std::string name{};
  mvcc::Timestamp at = 0;
  std::uint64_t ttl_ms = 0;  ///< 0 removes the service safe point
};
/// Begins the name of a backup's service safe point.
inline constexpr std::string_view kBackupSafePointPrefix = "backup-";

/// Requests one page of key-value pairs (about 1 MiB, in Reply::pairs) from a single range, which Reply::ranges names.
/// Reply::next is the `from` of the next page, or empty at the end of the key space. If locks block the read, the
/// server resolves them and returns ErrorCode::busy.
struct PageQuery {
  std::string from{};
  mvcc::Timestamp at = 0;
};

/// One node's view of the transactions. Metrics, findings and `quorate range show-transactions` share it.
struct TransactionsReport {
  NodeId node{};
  mvcc::Timestamp now = 0;  ///< the estimated cluster time; the fields up to `reason` mirror SafePointStatus
  GcBlocker gc_blocker = GcBlocker::none;
  std::uint64_t overdue_ms = 0;
  std::string reason{};
  mvcc::Timestamp safe_point = 0;
  std::uint64_t retention_ms = 0;
  std::vector<ServiceSafePoint> service_safe_points{};  ///< excluding expired ones
  std::uint64_t ranges_with_old_locks = 0;              ///< among the ranges that the node leads
  std::vector<OldLock> old_locks{};                     ///< a few examples, at most one per range, oldest first
  std::uint64_t lead_ms = 0;     ///< see Transactions::timestamp_lead(); not sent; used only to compute health findings
  std::uint64_t gc_backlog = 0;  ///< see Transactions::gc_backlog(); report_on() does not set it

  /// The milliseconds from `ts` until now; 0 if `ts` is in the future.
  [[nodiscard]] std::uint64_t age_ms_of(mvcc::Timestamp ts) const {
    return ts < now ? mvcc::physical_ms_of(now) - mvcc::physical_ms_of(ts) : 0;
  }
};

[[nodiscard]] TransactionsReport report_on(const Transactions& transactions, NodeId self);

[[nodiscard]] std::string encode_timestamp_call(mvcc::Timestamp ts);
[[nodiscard]] std::string encode_call(const ServiceSafePointCommand& command);
[[nodiscard]] std::string encode_call(const PageQuery& query);
[[nodiscard]] std::string encode_call(const TransactionsReport& report);
[[nodiscard]] std::optional<mvcc::Timestamp> decode_timestamp_call(ByteView bytes);
[[nodiscard]] std::optional<ServiceSafePointCommand> decode_service_safe_point_command(ByteView bytes);
[[nodiscard]] std::optional<PageQuery> decode_page_query(ByteView bytes);
[[nodiscard]] std::optional<TransactionsReport> decode_transactions_report(ByteView bytes);

}  // namespace quorate::ranges
