#pragma once
// Tells the operator about a disk that was rolled back, a fork and a quarantine (group/lineage/README.md).

#include <string>
#include <vector>

#include "node/health/finding.h"
#include "node/interface/node_access.h"

namespace quorate::node {

/// The findings about this node first, then those about its peers. Empty if all is well.
[[nodiscard]] std::vector<health::Finding> history_findings(const NodeAccess& node);
/// NodeOptions::advice_to_continue, for as long as `leaderless` gets no entry.
[[nodiscard]] std::string advice_to_continue(const NodeAccess& node, GroupId leaderless);

}  // namespace quorate::node
