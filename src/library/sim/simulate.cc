#include "quorate/simulate.h"

#include <cstdio>

#include "base/assert.h"
#include "library/sim/run.h"

namespace quorate::v1 {
namespace {

thread_local const std::string* t_how_to_repeat = nullptr;

void print_how_to_repeat(std::string_view /*report*/) {
  if (t_how_to_repeat != nullptr) {
    std::fprintf(stderr, "This is a bug in Quorate, not in your state machine. %s", t_how_to_repeat->c_str());
  }
}

}  // namespace

std::uint64_t Random::next() { return sim::Random(state_++).split("workload").next(); }

std::int64_t Random::between(std::int64_t low, std::int64_t high) {
  const std::uint64_t width = static_cast<std::uint64_t>(high) - static_cast<std::uint64_t>(low) + 1;
  return static_cast<std::int64_t>(static_cast<std::uint64_t>(low) + (width == 0 ? next() : next() % width));
}

std::string detail::simulate(const std::vector<Subject>& versions, const Workload& workload,
                             const Simulation& options) {
  if (!workload || options.runs == 0) {
    return "simulate needs a workload, and SimulateOptions::runs must be at least 1";
  }
  if (versions.front().type.version > versions.back().type.version) {
    return "simulate_upgrade needs a new state machine whose version is not below that of the old one";
  }
  [[maybe_unused]] static const bool has_hook = (set_assert_hook(&print_how_to_repeat), true);
  for (std::uint64_t seed = options.seed; seed != options.seed + options.runs; ++seed) {
    const std::string how_to_repeat = "To repeat it, set SimulateOptions::seed to " + std::to_string(seed) +
                                      ". SimulateOptions::on_event reports the events of the run.\n";
    t_how_to_repeat = &how_to_repeat;
    const sim::RunResult result = library::simulated::run(seed, library::simulated::draw_plan(seed, options.protocol),
                                                          versions, workload, options);
    t_how_to_repeat = nullptr;
    if (!result.violation.empty()) {
      return "seed " + std::to_string(seed) + ", " + result.violation + "\n" + how_to_repeat;
    }
  }
  return {};
}

}  // namespace quorate::v1
