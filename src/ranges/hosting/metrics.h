#pragma once
// The metrics of a key space. None has a label for the range, so their number does not grow with the ranges.

#include "ranges/admin/statistics.h"
#include "ranges/transactions/transactions.h"
#include "server/metrics/metrics.h"

namespace quorate::ranges {

void add_range_metrics(server::Metrics& metrics, const KeySpace& space, const RangeStatistics& statistics, NodeId self);
void add_transaction_metrics(server::Metrics& metrics, const Transactions& transactions, NodeId self);

}  // namespace quorate::ranges
