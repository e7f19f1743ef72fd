#include "quorate/simulate.h"

#include <algorithm>
#include <map>
#include <mutex>
#include <typeinfo>

#include "library/sim/crash_report.h"
#include "library/sim/diagnosis.h"
#include "library/sim/run.h"

namespace quorate::v1 {
namespace {

namespace simulated = library::simulated;

/// Identifies a call that uses a second process: by its class, and by the number of such calls with that class so far.
std::string identify_call(const detail::Subject& subject) {
  static std::mutex mutex;
  static std::map<std::string, int> calls;
  const std::string name = subject.type.make.target_type().name();
  const std::lock_guard lock(mutex);
  return name + "." + std::to_string(++calls[name]);
}

void add_run(Coverage& coverage, const simulated::Outcome& run) {
  ++coverage.runs;
  coverage.commands += run.commands.size();
  if (!run.commands.empty()) {
    const auto time = std::chrono::duration_cast<std::chrono::milliseconds>(run.commands.back().step.time -
                                                                            run.commands.front().step.time);
    coverage.time += time;
    coverage.longest_run = std::max(coverage.longest_run, time);
  }
  coverage.description = std::to_string(coverage.runs) + (coverage.runs == 1 ? " run" : " runs") + " with " +
                         std::to_string(coverage.commands) + " commands covered " + sim::rounded_time(coverage.time) +
                         ", the longest " + sim::rounded_time(coverage.longest_run);
}

std::string run_and_diagnose(std::uint64_t seed, const Workload& workload, const simulated::Replayer& replayer,
                             Coverage& coverage) {
  const std::string how_to_repeat = "To repeat it, set SimulateOptions::seed to " + std::to_string(seed) +
                                    ". SimulateOptions::on_event reports the events of the run.\n";
  const simulated::CrashReport crash_report(how_to_repeat);
  simulated::Outcome outcome;
  simulated::Plan plan = simulated::draw_plan(seed, replayer.options.protocol, replayer.options.groups);
  plan.max_idle_time = std::min<Duration>(plan.max_idle_time, replayer.options.max_idle_time);
  simulated::run(seed, plan, replayer.kinds, workload, replayer.options, &outcome);
  add_run(coverage, outcome);
  if (outcome.broken == nullptr && replayer.second_process != nullptr) {
    outcome = replayer.replay(simulated::Trial::second_process, outcome.commands);
  }
  return outcome.broken == nullptr
             ? ""
             : "Seed " + std::to_string(seed) + " breaks a rule: " + diagnose(replayer, outcome) + how_to_repeat;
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
  if (options.groups < 1 || options.groups > 16) {
    return "SimulateOptions::groups is " + std::to_string(options.groups) + "; it must be from 1 to 16";
  }
  if (options.max_idle_time.count() < 0 || options.max_idle_time > Simulation().max_idle_time) {
    return "SimulateOptions::max_idle_time is " + std::to_string(options.max_idle_time.count()) +
           " s; it must be from 0 to 30 days";
  }
  if (versions.front().type.version > versions.back().type.version) {
    return "simulate_upgrade needs a new state machine whose version is not below that of the old one";
  }
  simulated::Replayer replayer{versions, options};
  const std::string call = versions.back().separate_processes ? identify_call(versions.back()) : "";
  if (const std::optional<std::string> call_to_serve = simulated::SecondProcess::call_to_serve()) {
    if (call == call_to_serve) {
      simulated::SecondProcess::serve(std::bind_front(&simulated::Replayer::answer, replayer));
    }
    return {};
  }
  std::optional<simulated::SecondProcess> second_process;
  if (!call.empty()) {
    replayer.second_process = &second_process.emplace(call);
  }
  Coverage coverage;
  std::string failure;
  while (coverage.runs < options.runs && failure.empty()) {
    failure = run_and_diagnose(options.seed + coverage.runs, workload, replayer, coverage);
  }
  if (options.on_coverage) {
    options.on_coverage(coverage);
  }
  return failure;
}

}  // namespace quorate::v1
