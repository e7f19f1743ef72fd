#pragma once
// Applies recorded commands to new state machines, without a cluster, with the same checks as a run.
//
// A run mixes everything that can make replicas differ. A replay has a *trial*, which adds one of these things to plain
// replicas. So the first trial that fails names the broken rule. Equal arguments give equal replays, apart from
// addresses and static variables.

#include <cstdint>
#include <span>
#include <vector>

#include "library/sim/history.h"
#include "library/sim/second_process.h"
#include "quorate/simulate.h"

namespace quorate::library::simulated {

enum class Trial : std::uint8_t {
  members,         ///< plain replicas of the newest class, each with its own clock, random numbers and so on
  restore,         ///< after each command, the state is saved and loaded, or committed and opened
  freeze,          ///< a frozen state is written after the next command
  reads,           ///< one replica serves reads, and the other does not
  upgrade,         ///< a replica of each class, and each class loads the states of the other
  second_process,  ///< one replica here, and one in the second process
};

/// The references must outlive it.
struct Replayer {
  /// Stops at the first violation. The outcome has the commands up to it.
  [[nodiscard]] Outcome replay(Trial trial, std::span<const AppliedCommand> commands) const;
  /// The second process's part in Trial::second_process.
  [[nodiscard]] SecondProcess::Message answer(const SecondProcess::Message& request) const;

  const std::vector<v1::detail::Subject>& kinds;
  const v1::Simulation& options;
  const SecondProcess* second_process = nullptr;  ///< needed only for Trial::second_process
  std::uint64_t seed = 1;                         ///< for the fake process environments; the second process uses 0
};

}  // namespace quorate::library::simulated
