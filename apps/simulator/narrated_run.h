#pragma once
// Returns the output of `quorate sim run --seed N --trace`, for the playground.
//
// The simulator runs in a child process, because a failed assertion must not abort the playground server. The caller
// blocks, usually for less than a second.

#include <optional>
#include <string>
#include <string_view>

namespace quorate {

/// Returns the narration of the run "PROTOCOL/SEED", truncated at a size or time limit; nullopt if there is no such
/// run.
[[nodiscard]] std::optional<std::string> narration_of_run(std::string_view run);

}  // namespace quorate
