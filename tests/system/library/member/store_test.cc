// Simulates rolling upgrades of Store: store_test RUNS

#include "store.h"

#include <iostream>
#include <string>

#include <quorate/simulate.h>

int main(int, char** words) {
  quorate::SimulateOptions<Store<2>> options;
  options.runs = static_cast<std::uint32_t>(std::stoul(words[1]));
  const auto workload = [](quorate::Random& random) { return random.chance(1, 4) ? "version" : "add"; };
  const std::string failure = quorate::simulate_upgrade<Store<1>, Store<2>>(workload, options, /*is_broken=*/false);
  std::cerr << failure;
  return failure.empty() ? 0 : 1;
}
