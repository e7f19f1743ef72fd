#include "ranges/admin/transaction_messages.h"

#include <algorithm>
#include <chrono>
#include <cstddef>
#include <utility>

#include "codec/field_list.h"

namespace quorate::ranges {
namespace {

constexpr std::size_t kMostReportedLocks = 10;

constexpr auto kTimestampFields = [](auto& field, auto& ts) { field(1, ts); };
constexpr auto kHoldOrderFields = [](auto& field, auto& order) { field.in_order(order.name, order.at, order.ttl_ms); };
constexpr auto kPageQueryFields = [](auto& field, auto& query) { field.in_order(query.from, query.at); };
constexpr auto kReportedHoldFields = [](auto& field, auto& hold) {
  field.in_order(hold.name, hold.at, hold.expires_ms);
};
constexpr auto kOldLockFields = [](auto& field, auto& old) {
  field.in_order(old.range, old.lock.key, old.lock.primary, old.lock.start_ts);
};
constexpr auto kTransactionsReportFields = [](auto& field, auto& report) {
  field.in_order(report.node, report.now, report.standstill, report.overdue_ms, report.why, report.safe_point,
                 report.retention_ms, report.ranges_with_old_locks);
  field(9, report.holds, kReportedHoldFields);
  field(10, report.old_locks, kOldLockFields);
};

}  // namespace

TransactionsReport report_on(const Transactions& transactions, NodeId self) {
  const auto in_ms = [](Duration time) { return static_cast<std::uint64_t>(time / std::chrono::milliseconds(1)); };
  SafePointStatus status = transactions.status();
  TransactionsReport report{.node = self,
                            .now = status.now,
                            .standstill = status.standstill,
                            .overdue_ms = in_ms(status.overdue),
                            .why = std::move(status.why),
                            .safe_point = transactions.state().safe_point,
                            .retention_ms = in_ms(transactions.options().retention),
                            .holds = transactions.state().holds,
                            .old_locks = transactions.old_locks(),
                            .lead_ms = in_ms(transactions.timestamp_lead())};
  std::erase_if(report.holds, [&](const Hold& hold) { return hold.expires_ms <= mvcc::physical_ms_of(report.now); });
  report.ranges_with_old_locks = report.old_locks.size();
  std::ranges::sort(report.old_locks, {}, [](const OldLock& old) { return std::pair(old.lock.start_ts, old.range); });
  report.old_locks.resize(std::min(report.old_locks.size(), kMostReportedLocks));
  return report;
}

std::string encode_timestamp_call(mvcc::Timestamp ts) { return codec::encode_message(ts, kTimestampFields); }
std::string encode_call(const HoldOrder& order) { return codec::encode_message(order, kHoldOrderFields); }
std::string encode_call(const PageQuery& query) { return codec::encode_message(query, kPageQueryFields); }
std::string encode_call(const TransactionsReport& report) {
  return codec::encode_message(report, kTransactionsReportFields);
}

std::optional<mvcc::Timestamp> decode_timestamp_call(ByteView bytes) {
  return codec::decode_message<mvcc::Timestamp>(bytes, kTimestampFields);
}
std::optional<HoldOrder> decode_hold_order(ByteView bytes) {
  return codec::decode_message<HoldOrder>(bytes, kHoldOrderFields);
}
std::optional<PageQuery> decode_page_query(ByteView bytes) {
  return codec::decode_message<PageQuery>(bytes, kPageQueryFields);
}
std::optional<TransactionsReport> decode_transactions_report(ByteView bytes) {
  return codec::decode_message<TransactionsReport>(bytes, kTransactionsReportFields);
}

}  // namespace quorate::ranges
