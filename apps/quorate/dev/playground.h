#pragma once
// Runs `quorate sim serve`, which serves the lessons and the playground, alongside a local cluster. It is a separate
// process, because a node that serves clients never runs the simulator.

#include <string>

#include "base/result.h"
#include "dev/cluster_directory.h"

namespace quorate::dev {

/// Starts the playground server if it is not running, and returns its URL.
[[nodiscard]] Result<std::string> start_play(const ClusterDirectory& folder, bool dies_with_parent);
[[nodiscard]] Status stop_play(const ClusterDirectory& folder);

}  // namespace quorate::dev
