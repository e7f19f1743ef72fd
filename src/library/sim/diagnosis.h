#pragma once
// Turns a failed run into a message for the user: it finds the broken rule by replays, and shrinks the run's commands
// to a few that still break it.

#include <string>

#include "library/sim/replay.h"

namespace quorate::library::simulated {

/// States the rule, what happened, the usual causes and the commands. If no replay fails, it describes `failed` itself.
[[nodiscard]] std::string diagnose(Replayer replayer, const Outcome& failed);

}  // namespace quorate::library::simulated
