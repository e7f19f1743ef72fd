#pragma once
// `quorate explore`: model-checks every schedule of a small cluster, using the real consensus core.

#include <span>
#include <string>

namespace quorate {

/// Exit codes: 0 the search completed without a violation, 1 a violation was found, 2 usage error, 3 a limit was
/// reached before completion.
[[nodiscard]] int explore_command(std::span<const std::string> arguments);

}  // namespace quorate
