// Runs the counter on simulated clusters that fail in every way, and checks each answer.
//
//   counter-sim [RUNS]

#include <cstdio>

#include "../counter/counter.h"
#include "consensus/protocols/protocols.h"
#include "testing/runs/service_run.h"

using namespace quorate;  // NOLINT(google-build-using-namespace): the example uses the whole library

int main(int count, char** arguments) {
  const std::uint64_t runs = count > 1 ? parse_number(arguments[1]).value_or(0) : 100;
  const auto add = [](sim::Random& random) { return std::to_string(random.between(1, 9)); };
  const auto look = [](sim::Random&) { return std::string(); };
  const sim::ServiceWorkload workload = sim::workload_of<Counter>(add, look);
  std::uint64_t answers = 0;
  for (std::uint64_t seed = 1; seed <= runs; ++seed) {
    const sim::RunResult result =
        sim::run_service(sim::default_settings(seed, protocols::default_protocol().cores), workload);
    if (!result.violation.empty()) {
      std::printf("seed %llu: %s\n", static_cast<unsigned long long>(seed), result.violation.c_str());
      return 1;
    }
    answers += result.acknowledged;
  }
  std::printf("%llu runs, %llu answers, all correct\n", static_cast<unsigned long long>(runs),
              static_cast<unsigned long long>(answers));
  return 0;
}
