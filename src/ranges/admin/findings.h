#pragma once
// Diagnoses problems of ranges and transactions, and gives advice. There is one finding for each kind of problem,
// regardless of how many ranges have it. Pure.

#include <span>
#include <string>
#include <vector>

#include "node/health/finding.h"
#include "ranges/admin/statistics.h"
#include "ranges/admin/transaction_messages.h"

namespace quorate::ranges {

[[nodiscard]] std::vector<health::Finding> diagnose_ranges(const RangeStatistics& statistics,
                                                           const PlacementOptions& options, KeySpaceKind kind);
/// The findings that remain after a rollback of disks is repaired. `node` is the name of this node, and `set_aside` has
/// its replicas that are set aside.
[[nodiscard]] std::vector<health::Finding> diagnose_histories(const RangeTable& range_table, const std::string& node,
                                                              std::span<const RangeState> set_aside);
[[nodiscard]] std::vector<health::Finding> diagnose_transactions(const TransactionsReport& report);

}  // namespace quorate::ranges
