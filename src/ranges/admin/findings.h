#pragma once
// The problems of ranges and transactions, with advice. There is one finding for each kind, however many ranges have
// it. Pure.

#include <vector>

#include "node/health/finding.h"
#include "ranges/admin/statistics.h"
#include "ranges/admin/transaction_messages.h"

namespace quorate::ranges {

[[nodiscard]] std::vector<health::Finding> diagnose_ranges(const RangeStatistics& statistics, const PlacementOptions& options,
                                                        KeySpaceKind kind);
[[nodiscard]] std::vector<health::Finding> diagnose_transactions(const TransactionsReport& report);

}  // namespace quorate::ranges
