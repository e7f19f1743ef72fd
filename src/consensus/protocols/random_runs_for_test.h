#pragma once
// Selects the random schedules that a test runs. QUORATE_RANDOM_RUNS and QUORATE_RANDOM_SEED choose them; a single
// schedule is printed.

#include <cstdio>
#include <cstdlib>
#include <string>

#include "simulator/scenarios/cluster.h"

namespace quorate::protocols {

struct RandomRuns {
  std::uint64_t first = 1;  ///< seed
  std::uint64_t count = 0;

  [[nodiscard]] bool are_printed() const { return count == 1; }
  /// The command that runs only this schedule.
  [[nodiscard]] static std::string command(std::uint64_t seed) {
    return "QUORATE_RANDOM_SEED=" + std::to_string(seed) + " QUORATE_RANDOM_RUNS=1";
  }
};

/// The runs selected by the environment variables, else `count` from seed 1 on.
inline RandomRuns choose_runs(std::uint64_t count) {
  const auto from_environment = [](const char* variable, std::uint64_t otherwise) {
    const char* text = std::getenv(variable);
    return text == nullptr ? otherwise : std::strtoull(text, nullptr, 10);
  };
  return {.first = from_environment("QUORATE_RANDOM_SEED", 1), .count = from_environment("QUORATE_RANDOM_RUNS", count)};
}

inline void print_events(scenarios::Cluster& cluster) {
  for (const scenarios::NodeEvent& event : cluster.take_node_events()) {
    std::printf("%s\n", scenarios::line_of(event).c_str());
  }
}

}  // namespace quorate::protocols
