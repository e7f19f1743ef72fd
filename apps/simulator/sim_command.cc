#include "sim_command.h"

#include <algorithm>
#include <chrono>
#include <cstdio>
#include <iterator>
#include <optional>
#include <vector>

#include "base/assert.h"
#include "check_history_command.h"
#include "explore_command.h"
#include "injected_bug.h"
#include "library/sim/search.h"
#include "play_server.h"
#include "printed_run.h"
#include "ranges/sim/run/summary.h"
#include "scenario_list.h"
#include "search_progress.h"
#include "server/command_line/output.h"
#include "sim_options.h"
#include "sim_shrink.h"
#include "simulator/runs/search_stats.h"

namespace quorate {
namespace {

/// The current run, for the assertion hook.
struct {
  sim::RunSettings settings;
  SimOptions options;
} g_under_way;

/// Called before a failed assertion aborts the process. Prints how to reproduce the run, and shrinks it.
void print_how_to_repeat(std::string_view /*report*/) {
  std::printf("VIOLATION assertion failed; repeat with: %s\n",
              repeat_command(g_under_way.settings, g_under_way.options).c_str());
  if (g_under_way.options.runs > 0 && g_under_way.options.shrink_cpu_seconds > 0) {
    shrink_and_print(g_under_way.settings, g_under_way.options);
  }
  std::fflush(stdout);
}

/// Runs one seed. The same seed and flags always produce the same output.
int repeat_one(const SimOptions& options) {
  g_under_way.settings = settings_of(options.seed, options.overrides);
  return print_run(g_under_way.settings, *options.overrides.protocol, options.is_verbose, &print_line) ? 0 : 1;
}

/// Prints the counts of the services that have their own, and returns the search's coverage gaps.
std::vector<std::string> report_coverage(const sim::SearchStats& search, const RunOverrides& overrides) {
  const consensus::Protocol& protocol = *overrides.protocol;
  std::vector<std::string_view> trace_points;
  const bool has_one_store = overrides.service == "etcd" || overrides.service == "zookeeper";
  if (has_one_store) {  // the other runs have too few operations, or no arbitrary membership changes
    // Only etcd's runs have groups that a member can leave while its server keeps running.
    std::ranges::copy_if(protocol.trace_points, std::back_inserter(trace_points), [&](std::string_view point) {
      return overrides.service == "etcd" || !point.ends_with(".member_left");
    });
  }
  std::vector<std::string> missing =
      search.coverage_gaps(has_one_store ? 500 : 200, protocol.keeps_log(), trace_points);
  if (overrides.service == "both" && (search.count_of("sim.operator_step") < 3 * search.runs() ||
                                      search.count_of("sim.intruder_locked_out") < search.runs())) {
    missing.emplace_back("an average run needs 3 steps of the operator, and 1 unauthorized client that was locked out");
  }
  if (const sim::RunSettings settings = settings_of(1, overrides);
      settings.has("ranges") || settings.has("transactions")) {
    print_line(ranges::simulated::summary_of(search, settings));
    std::ranges::copy(ranges::simulated::untested(search, settings), std::back_inserter(missing));
  }
  if (overrides.service == "library") {
    const auto count_of = [&search](std::string_view trace_point) { return search.count_of(trace_point); };
    std::ranges::copy(library::simulated::untested(search.runs(), count_of), std::back_inserter(missing));
  }
  return missing;
}

int search(const SimOptions& options) {
  sim::SearchStats search;
  const double cpu_began = cpu_seconds();
  auto progress_due = std::chrono::steady_clock::now() + kProgressInterval;
  for (std::uint64_t i = 0; i < options.runs; ++i) {
    const sim::RunSettings settings = settings_of(options.seed + i, options.overrides);
    g_under_way.settings = settings;
    const sim::RunResult result = sim::run(settings);
    search.add(result);
    if (!result.violation.empty()) {
      std::printf("VIOLATION %s\nafter %llu runs and %.1f s of CPU; repeat with: %s --trace\n",
                  result.violation.c_str(), static_cast<unsigned long long>(i + 1), cpu_seconds() - cpu_began,
                  repeat_command(settings, options).c_str());
      if (options.shrink_cpu_seconds > 0) {
        shrink_and_print(settings, options);
      }
      return 1;
    }
    if (options.cpu_seconds > 0 && cpu_seconds() - cpu_began > options.cpu_seconds) {
      std::printf("nothing found in %.1f s of CPU, %llu runs\n", cpu_seconds() - cpu_began,
                  static_cast<unsigned long long>(i + 1));
      return 3;
    }
    if (std::chrono::steady_clock::now() > progress_due) {
      progress_due += kProgressInterval;
      std::fprintf(stderr, "%llu of %llu runs, %.1f ms of CPU per run\n", static_cast<unsigned long long>(i + 1),
                   static_cast<unsigned long long>(options.runs),
                   1000 * (cpu_seconds() - cpu_began) / static_cast<double>(i + 1));
    }
  }
  std::fputs(search.report().c_str(), stdout);
  const double per_run_ms = 1000 * (cpu_seconds() - cpu_began) / static_cast<double>(options.runs);
  const std::vector<std::string> missing = report_coverage(search, options.overrides);
  for (const std::string& what : missing) {
    std::printf("NOT CLEAN: %s\n", what.c_str());
  }
  std::printf("%s: %s, %llu runs from seed %llu, %.1f ms of CPU per run, %s\n", missing.empty() ? "clean" : "NOT CLEAN",
              std::string(options.overrides.protocol->name()).c_str(), static_cast<unsigned long long>(options.runs),
              static_cast<unsigned long long>(options.seed), per_run_ms, search.summary().c_str());
  return missing.empty() ? 0 : 1;
}

int run_sim_verb(std::string_view verb, SimOptions& options) {
  if (const Status valid = complete_sim_options(verb, options); !valid) {
    return print_error("quorate sim", valid.error().text, 2);
  }
  if (verb == "list") {
    return list_scenarios(options.protocol);
  }
  if (const Status activated = activate_injected_bug(options.injected_bug); !activated) {
    return print_error("quorate sim", activated.error().text, 2);
  }
  if (verb == "serve") {
    return serve_play_ui(with_loopback_host(options.listen));
  }
  if (verb == "play") {
    return play_scenarios(options.scenario, options.protocol);
  }
  if (verb == "shrink") {
    return shrink_and_print(settings_of(options.seed, options.overrides), options) ? 1 : 0;
  }
  g_under_way.options = options;
  set_assert_hook(&print_how_to_repeat);
  return options.runs == 0 ? repeat_one(options) : search(options);
}

}  // namespace

int sim_command(std::span<const std::string> arguments) {
  SimOptions options;
  CLI::App app("run the deterministic simulator; each run is fully determined by its seed", "quorate sim");
  app.require_subcommand(1);
  add_sim_verbs(app, options);
  const CommandAction check_model = add_explore_command(app);
  const CommandAction check_history = add_check_history_command(app);
  if (const std::optional<int> ended = parse_command_line(app, arguments)) {
    return *ended;
  }
  const std::string& verb = app.get_subcommands().front()->get_name();
  if (verb == "explore") {
    return check_model();
  }
  if (verb == "check-history") {
    return check_history();
  }
  return run_sim_verb(verb, options);
}

}  // namespace quorate
