#pragma once
// Returns the output of `quorate sim --seed N --scenario`, for the page.
//
// The simulator runs in a process of its own: a run may end in a failed assertion, which must not end the page's
// server. The caller waits for it, usually less than a second.

#include <optional>
#include <string>
#include <string_view>

namespace quorate {

/// `run` is PROTOCOL/SEED. Returns nothing if there is no such run. The text is cut off at a size or time limit.
[[nodiscard]] std::optional<std::string> timeline_of_run(std::string_view run);

}  // namespace quorate
