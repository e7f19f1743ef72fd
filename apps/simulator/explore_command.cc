#include "explore_command.h"

#include <array>
#include <chrono>
#include <cstdio>
#include <optional>
#include <utility>

#include <CLI/CLI.hpp>

#include "consensus/protocols/protocols.h"
#include "injected_bug.h"
#include "search_progress.h"
#include "server/command_line/command_line.h"
#include "server/command_line/usage.h"
#include "simulator/explore/search.h"

namespace quorate {
namespace {

unsigned long long printable(std::uint64_t value) { return value; }

int report(const explore::Result& result, const std::string& bounds, double seconds) {
  for (const std::string& line : result.scenario) {
    std::puts(line.c_str());
  }
  if (!result.violation.empty()) {
    std::printf("VIOLATION %s\n", result.violation.c_str());
    std::printf("after %llu events%s\n", printable(result.events),
                result.is_shortest ? "; no violation needs fewer" : "; there may be a shorter one");
  }
  std::printf(
      "bounds %s: %llu states of the cluster, %llu transitions, up to %llu events in a row; %llu states of one node, "
      "%llu steps on the core; %.1f s of CPU, %.0f states/s\n",
      bounds.c_str(), printable(result.reached.states), printable(result.transitions), printable(result.reached.depth),
      printable(result.replicas), printable(result.steps_run), seconds,
      static_cast<double>(result.reached.states) / std::max(seconds, 0.001));
  if (!result.violation.empty()) {
    return 1;
  }
  std::puts(result.exhausted ? "clean: every schedule within these bounds was checked: no violation"
                             : "UNFINISHED: no violation so far, but a limit (--max-states, --cpu-seconds) was reached "
                               "before every schedule was checked");
  return result.exhausted ? 0 : 3;
}

int run(const consensus::Protocol& protocol, explore::Bounds bounds, const std::string& name, double cpu_limit) {
  const explore::Model model{.protocol = protocol, .bounds = std::move(bounds)};
  const double began = cpu_seconds();
  auto due = std::chrono::steady_clock::now() + kProgressInterval;
  const explore::Result result = explore::search(model, [&](const explore::Progress& now) {
    if (std::chrono::steady_clock::now() > due) {
      due += kProgressInterval;
      std::fprintf(stderr, "%s%llu states, %llu in the frontier, depth %llu, %.0f s of CPU\n",
                   now.shortens ? "found a violation, looking for the shortest: " : "", printable(now.states),
                   printable(now.frontier), printable(now.depth), cpu_seconds() - began);
    }
    return cpu_limit <= 0 || cpu_seconds() - began < cpu_limit;
  });
  return report(result, name, cpu_seconds() - began);
}

struct Choices {
  std::string protocol;
  std::string bounds = "small";
  std::string injected_bug;
  double cpu_limit = 0;
  std::uint64_t max_states = 0;
  std::size_t crashing = 0;
  bool unreduced = false;
  std::array<std::optional<unsigned>, 6> budget{};  ///< in the order of budgets_of()
};

/// Maps each flag to its field of `budget`.
std::array<std::pair<const char*, std::uint8_t*>, 6> budgets_of(explore::Budget& budget) {
  return {{{"--elections", &budget.elections},
           {"--proposals", &budget.proposals},
           {"--crashes", &budget.crashes},
           {"--heartbeats", &budget.heartbeats},
           {"--reads", &budget.reads},
           {"--reconfigurations", &budget.reconfigurations}}};
}

void add_options(CLI::App& app, Choices& choices) {
  app.add_option("PROTOCOL,--consensus,--protocol", choices.protocol,
                 "protocol to check; the choices are " + protocols::names())
      ->type_name(value_of_flag("--consensus"))
      ->required();
  app.add_option("--bounds", choices.bounds,
                 explore::names_of_bounds(true) + "; for protocols without a log: " + explore::names_of_bounds(false))
      ->type_name("NAME")
      ->capture_default_str();
  explore::Budget names;
  for (std::size_t i = 0; i < choices.budget.size(); ++i) {
    app.add_option(budgets_of(names)[i].first, choices.budget[i], "override the corresponding limit set by --bounds")
        ->check(CLI::Range(0U, 15U));
  }
  app.add_option("--crashing", choices.crashing,
                 "crash only this node (1, 2, ...); splits a one-crash search into one part per node");
  app.add_option("--max-states", choices.max_states,
                 "stop after this many states; exits with 3 if the search is incomplete");
  app.add_option("--cpu-seconds", choices.cpu_limit,
                 "stop after this many CPU seconds; exits with 3 if the search is incomplete")
      ->check(above_zero());
  app.add_flag("--unreduced", choices.unreduced,
               "also check equivalent schedules; slower, and intended for testing the model checker");
  app.add_option("--inject-bug", choices.injected_bug, "activate an injected bug (only in the `injected-bugs` build)")
      ->envname("QUORATE_INJECTED_BUG");
}

/// Returns the bounds that --bounds selects, with the other flags' overrides applied. Sets `name` to their name,
/// followed by those overrides.
std::optional<explore::Bounds> chosen_bounds(const Choices& choices, const consensus::Protocol& protocol,
                                             std::string& name) {
  std::optional<explore::Bounds> bounds = explore::bounds_named(choices.bounds, protocol.cores);
  if (!bounds) {
    return bounds;
  }
  name = choices.bounds;
  const auto budgets = budgets_of(bounds->budget);
  for (std::size_t i = 0; i < budgets.size(); ++i) {
    if (choices.budget[i]) {
      *budgets[i].second = static_cast<std::uint8_t>(*choices.budget[i]);
      name += std::string(" ") + budgets[i].first + " " + std::to_string(*choices.budget[i]);
    }
  }
  if (choices.crashing > 0) {
    name += " --crashing " + std::to_string(choices.crashing);
    bounds->crashing = choices.crashing;
  }
  name += choices.unreduced ? " --unreduced" : "";
  bounds->reduced = !choices.unreduced;
  bounds->max_states = choices.max_states > 0 ? choices.max_states : bounds->max_states;
  return bounds;
}

int explore_choices(const Choices& choices) {
  const consensus::Protocol* protocol = protocols::find(choices.protocol);
  if (protocol == nullptr) {
    std::fprintf(stderr, "quorate sim explore: %s: unknown protocol; available protocols: %s\n",
                 choices.protocol.c_str(), protocols::names().c_str());
    return 2;
  }
  std::string name;
  std::optional<explore::Bounds> bounds = chosen_bounds(choices, *protocol, name);
  if (!bounds) {
    std::fprintf(stderr, "quorate sim explore: --bounds=%s: unknown; choose %s\n", choices.bounds.c_str(),
                 explore::names_of_bounds(protocol->keeps_log()).c_str());
    return 2;
  }
  if (choices.crashing > bounds->nodes) {
    std::fprintf(stderr, "quorate sim explore: --crashing %zu: these bounds have %zu nodes\n", choices.crashing,
                 bounds->nodes);
    return 2;
  }
  if (const Status activated = activate_injected_bug(choices.injected_bug); !activated) {
    std::fprintf(stderr, "quorate sim explore: %s\n", activated.error().text.c_str());
    return 2;
  }
  return run(*protocol, std::move(*bounds), name, choices.cpu_limit);
}

}  // namespace

CommandAction add_explore_command(CLI::App& parent) {
  const auto choices = std::make_shared<Choices>();
  add_options(
      *parent.add_subcommand("explore", "model-check every schedule of a small cluster, using the real consensus code"),
      *choices);
  return [choices] { return explore_choices(*choices); };
}

}  // namespace quorate
