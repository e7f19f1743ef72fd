#include "sim_options.h"

#include <algorithm>
#include <cstdlib>
#include <type_traits>

#include <CLI/CLI.hpp>

#include "base/text.h"
#include "library/sim/search.h"
#include "server/command_line/command_line.h"
#include "simulated_protocols.h"
#include "simulated_services.h"

namespace quorate {
namespace {

using std::chrono::milliseconds;

/// A run of the library derives its settings from the seed itself.
sim::RunResult run_library(const sim::RunSettings& settings) {
  return library::simulated::run_builtin_state_machine(
      settings.seed, settings.nodes.factory.protocol,
      settings.scenario == nullptr ? nullptr : settings.scenario->print);
}

void add_run_flags(CLI::App& app, SimOptions& options) {
  app.add_option("--seed", options.seed, "seed for the run, or the first seed of a search")
      ->capture_default_str()
      ->check(whole_number());
  app.add_option("--service", options.overrides.service,
                 "services to simulate on the same nodes; join any of the first four with commas. `both` is etcd and "
                 "zookeeper with the server list of a zoo.cfg, `follow` is a standby of a model of etcd, "
                 "`helm` is etcd and zookeeper or ranges in pods that are "
                 "scaled, and `library` is state machines of the C++ library")
      ->capture_default_str()
      ->type_name("etcd|zookeeper|ranges|transactions|all|both|helm|follow|library")
      ->transform([](const std::string& name) { return name == "znode" ? "zookeeper" : name; });
  app.add_option("--shrink-cpu-seconds", options.shrink_cpu_seconds,
                 "CPU seconds to spend shrinking a failing run; 0 disables shrinking")
      ->capture_default_str();
  const auto reduced = [&](const char* name, auto& value, const char* what) {
    CLI::Option* option = app.add_option(name, value, what)->group("Run overrides");
    if constexpr (!std::is_same_v<std::remove_cvref_t<decltype(value)>, std::string>) {
      option->check(whole_number());
    }
    return option;
  };
  reduced("--variant", options.overrides.variant, "use a different event order with the same settings and faults");
  reduced("--nodes", options.overrides.nodes, "number of nodes (default: 3, or 5 in some runs)");
  reduced("--groups", options.overrides.groups, "number of consensus groups of etcd or the register (default: 3)");
  reduced("--clients", options.overrides.clients, "number of clients of etcd, ZooKeeper or the register");
  reduced("--watchers", options.overrides.watchers, "number of watchers");
  reduced("--safety-ms", options.overrides.safety_ms, "duration of the fault phase, in simulated milliseconds");
  reduced("--mix", options.overrides.mix,
          "what may differ between nodes: `versions`, `flags` or `none` (default: both versions and flags)")
      ->type_name("versions|flags|none");
  reduced("--faults", options.overrides.faults,
          "inject these faults instead of random ones: comma-separated NAME@MS/NODE/DETAIL/..., or none")
      ->type_name("FAULT,...");
}

/// Returns an error message, or an empty string if the options are valid.
std::string validate_options(const SimOptions& options, bool shrinks) {
  const RunOverrides& overrides = options.overrides;
  if (!options.protocol.empty() && find_simulated(options.protocol) == nullptr) {
    return "--consensus " + options.protocol +
           ": unknown protocol; available protocols: " + protocols::names(simulated_protocols());
  }
  const std::string& service = overrides.service;
  if (!is_simulated_service(service)) {
    return "--service " + service +
           ": must be a list of etcd, zookeeper, ranges and transactions; or all, both, helm, follow or library";
  }
  if (service != "etcd" && !options.protocol.empty() && !find_simulated(options.protocol)->keeps_log()) {
    return "--service " + service + " needs a protocol with a log; " + options.protocol + " has none";
  }
  if ((service == "both" || service == "helm") && overrides.nodes > 5U) {
    return "--service " + service + " starts with at most 5 nodes";
  }
  const bool has_ranges = service == "all" || service.contains("ranges") || service.contains("transactions");
  const bool is_default_protocol = options.protocol.empty() || options.protocol == protocols::default_protocol().name();
  if (has_ranges && (overrides.nodes || !is_default_protocol)) {
    return "--service " + service + " supports only the default protocol, and not --nodes";
  }
  const bool is_server_protocol = options.protocol.empty() || protocols::find(options.protocol) != nullptr;
  const bool changes_run = shrinks || !overrides.faults.empty() || overrides.nodes;
  if (service == "library" && (changes_run || !is_server_protocol)) {
    return "--service library supports only the server's protocols, and not shrinking, --faults or --nodes; use "
           "--trace to print a run";
  }
  if (overrides.nodes && (*overrides.nodes < 3 || *overrides.nodes > 9)) {
    return "--nodes " + std::to_string(*overrides.nodes) + ": must be 3 to 9";
  }
  if (overrides.groups == 0U || overrides.groups.value_or(1) > 64) {
    return "--groups " + std::to_string(*overrides.groups) + ": must be 1 to 64";
  }
  if (overrides.clients == 0U || overrides.clients.value_or(1) > 100) {
    return "--clients " + std::to_string(*overrides.clients) + ": must be 1 to 100";
  }
  if (overrides.watchers.value_or(0) > 100) {
    return "--watchers " + std::to_string(*overrides.watchers) + ": must be at most 100";
  }
  if (const std::string& mix = overrides.mix; !mix.empty() && mix != "versions" && mix != "flags" && mix != "none") {
    return "--mix " + mix + ": must be versions, flags or none";
  }
  if (overrides.safety_ms.value_or(0) > 600'000) {
    return "--safety-ms " + std::to_string(*overrides.safety_ms) + ": must be at most 600000";
  }
  if (!overrides.faults.empty() && !sim::parse_faults(overrides.faults)) {
    return "--faults " + overrides.faults + ": must be a list such as crash@412/2/87,partition@500/1/230, or none";
  }
  return {};
}

}  // namespace

void add_sim_verbs(CLI::App& app, SimOptions& options) {
  CLI::App* serve =
      app.add_subcommand("serve", "serve the lessons and the playground, which run protocols step by step");
  CLI::App* list = app.add_subcommand("list", "list the named scenarios");
  CLI::App* play = app.add_subcommand("play", "play a named scenario, and print its events");
  CLI::App* run = app.add_subcommand("run", "simulate a cluster under random faults, and check for violations");
  CLI::App* shrink = app.add_subcommand("shrink", "find the smallest run that fails in the same way as a seed");
  serve->add_option("--listen", options.listen, "address to listen on; port 0 selects a free port")
      ->type_name("[HOST:]PORT")
      ->capture_default_str();
  play->add_option("SCENARIO", options.scenario, "name or ID, as shown by `quorate sim list`")->required();
  add_run_flags(*run, options);
  add_run_flags(*shrink, options);
  run->add_option("--runs", options.runs, "search this many consecutive seeds, and print a summary")
      ->check(CLI::Range(1, 1'000'000'000));
  run->add_option("--cpu-seconds", options.cpu_seconds, "stop the search after this many CPU seconds (exit code 3)")
      ->check(above_zero());
  run->add_flag("--trace", options.is_verbose, "print the events of a single run");
  for (CLI::App* verb : {list, play, run, shrink}) {
    add_consensus_flag(*verb, options.protocol, "consensus protocol")
        ->type_name(join(simulated_protocols(), "|", &consensus::Protocol::name));
  }
  for (CLI::App* verb : {serve, play, run, shrink}) {
    verb->add_option("--inject-bug", options.injected_bug,
                     "activate an injected bug (only in the `injected-bugs` build)")
        ->envname("QUORATE_INJECTED_BUG");
  }
}

Status complete_sim_options(std::string_view verb, SimOptions& options) {
  if (const std::string problem = validate_options(options, verb == "shrink"); !problem.empty()) {
    return fail(ErrorCode::invalid, problem);
  }
  if (!options.protocol.empty()) {
    options.overrides.protocol = find_simulated(options.protocol);
  }
  options.shrink_cpu_seconds = options.overrides.service == "library" ? 0 : options.shrink_cpu_seconds;
  return {};
}

sim::RunSettings settings_of(std::uint64_t seed, const RunOverrides& overrides) {
  const std::optional<sim::FaultSchedule> faults =
      overrides.faults.empty() ? std::nullopt : sim::parse_faults(overrides.faults);
  const bool needs_fixed_servers =
      overrides.groups > 1U || overrides.mix == "versions" ||
      (faults && std::ranges::any_of(*faults, sim::needs_fixed_servers, &sim::FaultEvent::fault));
  sim::RunSettings settings = service_settings(overrides.service, seed, overrides.protocol->cores, needs_fixed_servers);
  settings.carry_out = overrides.service == "library" ? run_library : nullptr;
  settings.variant = overrides.variant;
  if (overrides.nodes && *overrides.nodes != settings.nodes.node_count) {
    settings.nodes.node_count = *overrides.nodes;
    settings.nodes.weights.clear();
  }
  if (settings.operator_kind == sim::OperatorKind::none) {
    settings.groups = overrides.groups.value_or(settings.groups);
  }
  settings.clients = overrides.clients.value_or(settings.clients);
  settings.watchers = overrides.watchers.value_or(settings.watchers);
  if (overrides.safety_ms) {
    settings.safety_phase = milliseconds(*overrides.safety_ms);
  }
  if (!overrides.mix.empty()) {
    settings.nodes.mix = {.versions = settings.nodes.mix.versions && overrides.mix == "versions",
                          .flags = overrides.mix == "flags"};
  }
  if (faults) {
    settings.faults.schedule = faults;
  }
  return settings;
}

std::string repeat_command(const sim::RunSettings& settings, const SimOptions& options) {
  const RunOverrides& given = options.overrides;
  const sim::RunSettings whole = settings_of(settings.seed, {.protocol = given.protocol, .service = given.service});
  std::string command = "quorate sim run --seed " + std::to_string(settings.seed);
  command +=
      given.protocol == &protocols::default_protocol() ? "" : " --consensus " + std::string(given.protocol->name());
  command += given.service == "etcd" ? "" : " --service " + given.service;
  const auto add = [&](const char* flag, auto value, auto otherwise) {
    command += value == otherwise ? "" : std::string(" ") + flag + " " + std::to_string(value);
  };
  command += options.injected_bug.empty() ? "" : " --inject-bug " + options.injected_bug;
  add("--variant", settings.variant, whole.variant);
  add("--nodes", settings.nodes.node_count, whole.nodes.node_count);
  add("--groups", settings.groups, whole.groups);
  add("--clients", settings.clients, whole.clients);
  add("--watchers", settings.watchers, whole.watchers);
  add("--safety-ms", settings.safety_phase / milliseconds(1), whole.safety_phase / milliseconds(1));
  if (settings.nodes.mix != whole.nodes.mix) {
    if (settings.nodes.mix.versions) {
      command += " --mix versions";
    } else if (settings.nodes.mix.flags) {
      command += " --mix flags";
    } else {
      command += " --mix none";
    }
  }
  if (settings.faults.schedule != whole.faults.schedule) {
    command += " --faults " + sim::to_text(*settings.faults.schedule);
  }
  return command;
}

}  // namespace quorate
