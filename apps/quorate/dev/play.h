#pragma once
// The page Learn and Play beside a local cluster: `quorate sim --serve`, a process of its own, because a node that
// serves clients never simulates.

#include <string>

#include "base/result.h"
#include "dev/folder.h"

namespace quorate::dev {

/// Starts it unless it runs, and returns the page's address.
[[nodiscard]] Result<std::string> start_play(const DevFolder& folder, bool dies_with_parent);
[[nodiscard]] Status stop_play(const DevFolder& folder);

}  // namespace quorate::dev
