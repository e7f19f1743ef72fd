#pragma once
// Runs that test the library itself, with correct built-in state machines: `quorate sim run --service library`.

#include <cstdint>
#include <functional>
#include <string>
#include <string_view>
#include <vector>

#include "simulator/world/run_result.h"

namespace quorate::library::simulated {

/// Runs one simulation with a built-in state machine. The seed chooses an in-memory or on-disk state machine, and
/// whether it is upgraded. `print` may be empty.
[[nodiscard]] sim::RunResult run_builtin_state_machine(std::uint64_t seed, std::string_view protocol,
                                                       std::function<void(std::string_view)> print);

/// The coverage gaps: rare cases that occurred too seldom in `runs` runs. `count_of` gives the total of a trace point.
[[nodiscard]] std::vector<std::string> untested(std::uint64_t runs,
                                                const std::function<std::uint64_t(std::string_view)>& count_of);

}  // namespace quorate::library::simulated
