#pragma once
// Diagnoses problems of ranges and transactions, and gives advice. There is one finding for each kind of problem,
// regardless of how many ranges have it. Pure.

#include <vector>

#include "node/health/finding.h"
#include "ranges/admin/statistics.h"
#include "ranges/admin/transaction_messages.h"

namespace quorate::ranges {

[[nodiscard]] std::vector<health::Finding> diagnose_ranges(const RangeStatistics& statistics,
                                                           const PlacementOptions& options, KeySpaceKind kind);
[[nodiscard]] std::vector<health::Finding> diagnose_transactions(const TransactionsReport& report);

}  // namespace quorate::ranges
