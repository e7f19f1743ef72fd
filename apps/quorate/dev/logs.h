#pragma once
// `quorate dev logs`: merges the log files of a local cluster.

#include <vector>

#include "dev/folder.h"

namespace quorate::dev {

/// Prints the lines of `nodes` in the order of their timestamps, each after its node's name. With `follow` it waits for
/// new lines, until the process is interrupted.
void print_logs(const DevFolder& folder, const std::vector<NodePlan>& nodes, bool follow);

}  // namespace quorate::dev
