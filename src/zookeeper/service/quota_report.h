#pragma once
// The quotas of the tree by top-level node, as ZooKeeper's metrics show them. Pure functions.

#include <cstdint>
#include <map>
#include <string>

#include "zookeeper/tree/tree.h"

namespace quorate::zookeeper {

/// Sums over all quotas at or below one top-level node. An unset limit counts as -1.
struct QuotaReport {
  std::int64_t count_limit = 0;
  std::int64_t bytes_limit = 0;
  std::int64_t count = 0;
  std::int64_t bytes = 0;
};

/// Keyed by the name of the top-level node, without a slash.
[[nodiscard]] std::map<std::string, QuotaReport> report_quotas(const tree::Tree& tree);

}  // namespace quorate::zookeeper
