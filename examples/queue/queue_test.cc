// Runs the queue in simulated clusters, under all faults: queue_test [RUNS]

#include "queue.h"

#include <iostream>
#include <string>

#include <quorate/simulate.h>

std::string next_command(quorate::Random& random) {
  if (random.chance(1, 3)) return "add job " + std::to_string(random.next());
  return random.chance(1, 2) ? "take" : "finish " + std::to_string(random.between(1, 100));
}

int main(int count, char** words) {
  quorate::SimulateOptions<Queue> options;
  options.runs = count > 1 ? static_cast<std::uint32_t>(std::stoul(words[1])) : 6;
  const std::string failure = quorate::simulate<Queue>(next_command, options);
  std::cerr << failure;
  return failure.empty() ? 0 : 1;
}
