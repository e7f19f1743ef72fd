// Runs three shards in simulated clusters, where they are created, moved, recovered and deleted under faults.

#include <iostream>

#include <quorate/simulate.h>

#include "shard.h"

int main() {
  const auto any_key = [](quorate::Random& random) { return "key " + std::to_string(random.between(1, 9)); };
  const auto workload = [any_key](quorate::Random& random) {
    const std::string key = any_key(random);
    return Shard::command(key, random.chance(1, 4) ? std::nullopt : std::optional(std::to_string(random.next())));
  };
  quorate::SimulateOptions<Shard> options;
  options.groups = 3;
  options.runs = 8;
  options.read = [any_key](const Shard& shard, quorate::Random& random) {
    return shard.get(any_key(random)).value_or("none");
  };
  const std::string failure = quorate::simulate<Shard>(workload, options);
  std::cerr << failure;
  return failure.empty() ? 0 : 1;
}
