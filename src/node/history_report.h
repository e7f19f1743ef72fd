#pragma once
// Tells the operator about a disk that was rolled back, a fork and a quarantine (group/lineage/README.md).

#include <vector>

#include "node/health/finding.h"

namespace quorate::node {

class Node;

/// The findings about this node first, then those about its peers. Empty if all is well.
[[nodiscard]] std::vector<health::Finding> history_findings(const Node& node);

}  // namespace quorate::node
