#pragma once
// Shrinks a failing run of the simulator, and prints the result.

#include <string>

#include "testing/runs/run.h"

namespace quorate {

/// Searches for the smallest run that fails as `failing` does, for at most `cpu_seconds`. Prints its size, the command
/// that repeats it, and the end of its scenario. Returns false if `failing` does not fail.
bool shrink_and_print(sim::RunSettings failing, double cpu_seconds, const std::string& injected_bug);

}  // namespace quorate
