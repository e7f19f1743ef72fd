#pragma once
// The quotas of the tree by top-level node, as ZooKeeper's metrics show them. Pure functions.

#include <cstdint>
#include <map>
#include <string>

#include "zookeeper/tree/tree.h"

namespace quorate::zookeeper {

/// The total limits and usage of all quotas at or below one top-level znode. An unset limit adds -1 to its total.
struct QuotaReport {
  std::int64_t count_limit = 0;
  std::int64_t bytes_limit = 0;
  std::int64_t count = 0;
  std::int64_t bytes = 0;
};

/// Returns the tree's quotas, keyed by the name of the top-level node without its slash.
[[nodiscard]] std::map<std::string, QuotaReport> report_quotas(const tree::Tree& tree);

}  // namespace quorate::zookeeper
