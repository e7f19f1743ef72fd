#include "sim_shrink.h"

#include <cstdio>
#include <deque>
#include <string_view>

#include "isolated_run.h"
#include "printed_run.h"
#include "server/command_line/output.h"
#include "sim_options.h"
#include "simulated_protocols.h"
#include "simulator/runs/shrink.h"

namespace quorate {
namespace {

constexpr double kRunCpuSeconds = 10;  // limit for one run; a typical run takes tens of milliseconds
constexpr std::size_t kScenarioLines = 120;

unsigned long long count(std::size_t value) { return value; }

/// Prints the last lines of the narration, which end with the violation.
void print_end(const sim::RunSettings& settings, const std::string& command) {
  std::deque<std::string> lines;
  std::size_t total = 0;
  const sim::RunPrinter scenario =
      scenario_of(*find_simulated(settings.nodes.factory.protocol), [&](std::string_view line) {
        ++total;
        lines.emplace_back(line);
        if (lines.size() > kScenarioLines) {
          lines.pop_front();
        }
      });
  const IsolatedResult result = run_isolated(settings, kRunCpuSeconds, &scenario);
  if (total > lines.size()) {
    std::printf("(%llu earlier lines: %s --trace)\n", count(total - lines.size()), command.c_str());
  }
  for (const std::string& line : lines) {
    print_line(line);
  }
  std::printf("VIOLATION %s\n", result.violation.c_str());
}

}  // namespace

bool shrink_and_print(sim::RunSettings failing, const SimOptions& options) {
  const double cpu_seconds = options.shrink_cpu_seconds;
  const IsolatedResult whole = run_isolated(failing, kRunCpuSeconds);
  if (whole.violation.empty()) {
    std::puts("clean: there is nothing to shrink");
    return false;
  }
  double spent = whole.cpu_seconds;
  std::size_t runs = 0;
  const sim::Fails fails = [&](const sim::RunSettings& candidate) {
    if (spent > cpu_seconds) {
      return false;
    }
    const IsolatedResult result = run_isolated(candidate, kRunCpuSeconds);
    spent += result.cpu_seconds;
    ++runs;
    return result.checker == whole.checker;
  };
  failing.faults.schedule = whole.faults;
  if (!fails(failing)) {
    std::puts("cannot shrink: replaying the same faults as a list does not reproduce the violation");
    return true;
  }
  const sim::RunSettings min = sim::shrink(failing, fails);
  const std::string command = repeat_command(min, options);
  std::printf(
      "%s with %llu runs and %.1f s of CPU: %llu of %llu faults, %u of %u groups, %u of %u clients, "
      "%u of %u watchers, %lld of %lld ms\nrepeat with: %s\n",
      spent > cpu_seconds ? "partly shrunk (time limit)" : "fully shrunk", count(runs), spent,
      count(min.faults.schedule->size()), count(failing.faults.schedule->size()), min.groups, failing.groups,
      min.clients, failing.clients, min.watchers, failing.watchers,
      static_cast<long long>(min.safety_phase / std::chrono::milliseconds(1)),
      static_cast<long long>(failing.safety_phase / std::chrono::milliseconds(1)), command.c_str());
  print_end(min, command);
  return true;
}

}  // namespace quorate
