#pragma once
// Runs `quorate sim --serve`, the server of the Learn and Play page, beside a local cluster. It is a separate process,
// because a node that serves clients never runs the simulator.

#include <string>

#include "base/result.h"
#include "dev/folder.h"

namespace quorate::dev {

/// Starts the page's server if it is not running, and returns the page's address.
[[nodiscard]] Result<std::string> start_play(const DevFolder& folder, bool dies_with_parent);
[[nodiscard]] Status stop_play(const DevFolder& folder);

}  // namespace quorate::dev
