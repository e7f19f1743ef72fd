// Runs the counter in simulated clusters, under all faults.

#include "counter.h"

#include <iostream>

#include <quorate/simulate.h>

int main() {
  const auto failure = quorate::simulate<Counter>([](quorate::Random& r) { return std::to_string(r.between(1, 9)); });
  std::cerr << failure;
  return failure.empty() ? 0 : 1;
}
