#pragma once
// Reads a key space in pages, for a backup. Each function is one attempt: see RangeClient::repeat.

#include <cstdint>
#include <string>

#include "range/client.h"
#include "ranges/admin/transaction_messages.h"

namespace quorate::range_cli {

// Each function reads a page from the range that contains the key `from`, and returns that range in Reply::ranges.

/// For a raw key space: opens a snapshot of the range that holds `from`, and reads its first page (ranges::Dump).
[[nodiscard]] Result<ranges::Reply> read_first_page(RangeClient& client, const std::string& from);
/// For a raw key space: reads the page after `last`. `last.view` must not be 0.
[[nodiscard]] Result<ranges::Reply> read_next_page(RangeClient& client, const ranges::Reply& last,
                                                   const std::string& from);
/// For a transactional key space: reads the page that starts at `from`, at the timestamp `at`. See ranges::PageQuery.
[[nodiscard]] Result<ranges::Reply> read_page_at(RangeClient& client, ranges::mvcc::Timestamp at,
                                                 const std::string& from);

/// For a transactional key space: returns a new timestamp.
[[nodiscard]] Result<ranges::mvcc::Timestamp> take_timestamp(RangeClient& client);
/// For a transactional key space: holds back GC for a time; see ranges::Transactions::set_service_safe_point().
[[nodiscard]] Result<ranges::mvcc::Timestamp> set_service_safe_point(RangeClient& client,
                                                                     const ranges::ServiceSafePointCommand& command);

}  // namespace quorate::range_cli
