#pragma once
// Reads a key space in pages, for a backup and before a restore. Each function is one attempt: see RangeClient::repeat.

#include <cstdint>
#include <string>

#include "range/client.h"
#include "ranges/admin/transaction_messages.h"

namespace quorate::range_cli {

// Each page has its range in Reply::ranges, and that range contains the key `from`.

/// Raw: opens a point-in-time view of the range. See ranges::Dump.
[[nodiscard]] Result<ranges::Reply> read_first_page(RangeClient& client, const std::string& from);
/// Raw: the page after `last`, whose Reply::view is not 0.
[[nodiscard]] Result<ranges::Reply> read_next_page(RangeClient& client, const ranges::Reply& last,
                                                   const std::string& from);
/// Transactional: reads the page that starts at `from`, at the timestamp `at`. See ranges::PageQuery.
[[nodiscard]] Result<ranges::Reply> read_page_at(RangeClient& client, ranges::mvcc::Timestamp at,
                                                 const std::string& from);

/// Transactional: a new timestamp, which is also above `floor`.
[[nodiscard]] Result<ranges::mvcc::Timestamp> take_timestamp(RangeClient& client, ranges::mvcc::Timestamp floor = 0);
/// Transactional: see ranges::Transactions::set_service_safe_point().
[[nodiscard]] Result<ranges::mvcc::Timestamp> set_service_safe_point(RangeClient& client,
                                                                     const ranges::ServiceSafePointCommand& command);

/// Unix time by the local clock. A raw backup stores expiry times in this form.
[[nodiscard]] std::uint64_t unix_seconds();

}  // namespace quorate::range_cli
