#pragma once
// Returns the output of `quorate sim --seed N --scenario`, for the page.
//
// The simulator runs in a process of its own: a run may end in a failed assertion, which must not end the page's
// server. The caller waits for it, usually less than a second.

#include <optional>
#include <string>
#include <string_view>

namespace quorate {

/// `run`: PROTOCOL/SEED. Nothing if there is no such run. A text that is too long, or takes too long, ends early.
[[nodiscard]] std::optional<std::string> tell_simulated_run(std::string_view run);

}  // namespace quorate
