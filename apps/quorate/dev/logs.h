#pragma once
// `quorate dev logs`: merges the log files of a local cluster.

#include <vector>

#include "dev/cluster_directory.h"

namespace quorate::dev {

/// Prints the log lines of `nodes` in timestamp order, each prefixed with its node's name. With `follow`, keeps waiting
/// for new lines until the process is interrupted.
void print_logs(const ClusterDirectory& folder, const std::vector<NodePlan>& nodes, bool follow);

}  // namespace quorate::dev
