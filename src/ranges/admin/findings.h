#pragma once
// The problems of ranges and transactions, with advice. There is one finding for each kind, however many ranges have
// it. Pure.

#include <vector>

#include "node/health/finding.h"
#include "ranges/admin/census.h"
#include "ranges/admin/transaction_messages.h"

namespace quorate::ranges {

[[nodiscard]] std::vector<health::Finding> judge_ranges(const Census& census, const PlacementOptions& options,
                                                        KeySpaceKind kind);
[[nodiscard]] std::vector<health::Finding> judge_transactions(const TransactionsReport& report);

}  // namespace quorate::ranges
