#pragma once
// The metrics of a key space in ranges. None has a label for the range, so their number does not grow with the ranges.

#include "ranges/admin/census.h"
#include "ranges/transactions/transactions.h"
#include "server/metrics/metrics.h"

namespace quorate::server {

void add_range_metrics(Metrics& metrics, const ranges::KeySpace& space, const ranges::Census& census, NodeId self);
void add_transaction_metrics(Metrics& metrics, const ranges::Transactions& transactions, NodeId self);

}  // namespace quorate::server
