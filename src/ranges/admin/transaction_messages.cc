#include "ranges/admin/transaction_messages.h"

#include <algorithm>
#include <chrono>
#include <cstddef>
#include <utility>

#include "codec/field_writer.h"
#include "codec/proto_fields.h"

namespace quorate::ranges {
namespace {

constexpr std::size_t kMostReportedLocks = 10;

bool read_reported_hold(ByteView bytes, Hold& hold) {
  return codec::read_fields<1, 2, 3>(bytes, hold.name, hold.at, hold.expires_ms);
}

bool read_reported_lock(ByteView bytes, OldLock& old) {
  std::uint64_t range = 0;
  ByteView key;
  ByteView primary;
  const bool is_read = codec::read_fields<1, 2, 3, 4>(bytes, range, key, primary, old.lock.start_ts);
  old.range = RangeId(range);
  old.lock.key = Buffer::copy_of(key);
  old.lock.primary = Buffer::copy_of(primary);
  return is_read;
}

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

std::string encode_timestamp_call(mvcc::Timestamp ts) { return codec::FieldWriter().number(1, ts).take(); }

std::optional<mvcc::Timestamp> decode_timestamp_call(ByteView bytes) {
  mvcc::Timestamp ts = 0;
  return codec::read_fields<1>(bytes, ts) ? std::optional(ts) : std::nullopt;
}

std::string encode_call(const HoldOrder& order) {
  return codec::FieldWriter().bytes(1, order.name).number(2, order.at).number(3, order.ttl_ms).take();
}

std::optional<HoldOrder> decode_hold_order(ByteView bytes) {
  HoldOrder order;
  const bool is_read = codec::read_fields<1, 2, 3>(bytes, order.name, order.at, order.ttl_ms);
  return is_read ? std::optional(std::move(order)) : std::nullopt;
}

std::string encode_call(const PageQuery& query) {
  return codec::FieldWriter().bytes(1, query.from).number(2, query.at).take();
}

std::optional<PageQuery> decode_page_query(ByteView bytes) {
  PageQuery query;
  return codec::read_fields<1, 2>(bytes, query.from, query.at) ? std::optional(std::move(query)) : std::nullopt;
}

std::string encode_call(const TransactionsReport& report) {
  codec::FieldWriter message;
  message.number(1, report.node.value()).number(2, report.now).number(3, std::to_underlying(report.standstill));
  message.number(4, report.overdue_ms).bytes(5, report.why).number(6, report.safe_point);
  message.number(7, report.retention_ms).number(8, report.ranges_with_old_locks);
  for (const Hold& hold : report.holds) {
    message.bytes(9, codec::FieldWriter().bytes(1, hold.name).number(2, hold.at).number(3, hold.expires_ms).take());
  }
  for (const OldLock& old : report.old_locks) {
    codec::FieldWriter one;
    one.number(1, old.range.value()).bytes(2, old.lock.key.view()).bytes(3, old.lock.primary.view());
    message.bytes(10, one.number(4, old.lock.start_ts).take());
  }
  return message.take();
}

std::optional<TransactionsReport> decode_transactions_report(ByteView bytes) {
  TransactionsReport report;
  std::uint64_t node = 0;
  std::uint8_t standstill = 0;
  bool is_read =
      codec::read_fields<1, 2, 3, 4, 5, 6, 7, 8>(bytes, node, report.now, standstill, report.overdue_ms, report.why,
                                                 report.safe_point, report.retention_ms, report.ranges_with_old_locks);
  report.node = NodeId(node);
  report.standstill = static_cast<Standstill>(standstill);
  for (codec::FieldReader field(bytes); is_read && field.next();) {
    if (field.is_bytes(9)) {
      is_read = read_reported_hold(field.bytes(), report.holds.emplace_back());
    } else if (field.is_bytes(10)) {
      is_read = read_reported_lock(field.bytes(), report.old_locks.emplace_back());
    }
  }
  return is_read ? std::optional(std::move(report)) : std::nullopt;
}

}  // namespace quorate::ranges
