#pragma once
// Shrinks a failing run of the simulator, and prints the result.

#include <string>

#include "testing/runs/run.h"

namespace quorate {

/// Searches for the smallest run that fails in the same way as `failing`, for at most `cpu_seconds`. Prints its size,
/// the command that reproduces it, and the end of its timeline. Returns false if `failing` does not fail.
bool shrink_and_print(sim::RunSettings failing, double cpu_seconds, const std::string& injected_bug);

}  // namespace quorate
