#pragma once
// Shrinks a failing run of the simulator, and prints the result.

#include "sim_options.h"

namespace quorate {

/// Searches for the smallest run that fails in the same way as `failing`, within the options' CPU limit. Prints its
/// size, the command that reproduces it, and the end of its narration. Returns false if `failing` does not fail.
bool shrink_and_print(sim::RunSettings failing, const SimOptions& options);

}  // namespace quorate
