#include "printed_run.h"

#include <algorithm>
#include <charconv>
#include <cstdio>
#include <string>
#include <utility>

#include "simulated_protocols.h"
#include "simulator/world/invariants/core_invariants.h"

namespace quorate {
namespace {

/// Formats one fault event, such as "  412.5 ms  n2   power loss".
std::string line_of(const sim::FaultEvent& event) {
  std::string name(sim::fault_name(event.fault));
  std::ranges::replace(name, '_', ' ');
  char text[80];
  std::snprintf(text, sizeof text, "  %7.1f ms  %-4s %s\n", std::chrono::duration<double, std::milli>(event.at).count(),
                event.node == 0 ? "-" : ("n" + std::to_string(event.node)).c_str(), name.c_str());
  return text;
}

std::string summary_of(const sim::FaultSchedule& faults, const sim::RunResult& result,
                       const sim::RunSettings& settings) {
  std::string text = faults.empty() ? "\nNo fault happened.\n" : "\nFaults that happened:\n";
  for (const sim::FaultEvent& event : faults) {
    text += line_of(event);
  }
  text += "\nChecked after every event:\n";
  for (const std::string_view id : result.invariants) {
    text += "  " + std::string(id) + "  " + std::string(sim::rule_of(id)) + "\n";
  }
  if (!result.violation.empty()) {
    return text + "The run ended with the first violation.\n";
  }
  text += "Checked at the end, after all faults were repaired:\n  every node accepts writes again\n";
  if (!settings.nodes.factory.keeps_log()) {
    return text + "  every answer that clients saw fits one value for each key\n";
  }
  text += "  all nodes have the same data\n";
  if (settings.has("etcd")) {
    text += "  every answer, watch event and lease that clients saw fits one history (linearizability)\n";
  }
  return text + (result.was_restored ? "  a new cluster, restored from a backup, goes on from it\n" : "");
}

/// "seed 7, raft: 13408 events, ..., trace 0123456789abcdef". The trace is a hash of all events.
std::string result_line(const sim::RunSettings& settings, const sim::RunResult& result) {
  std::string line =
      "seed " + std::to_string(settings.seed) + ", " + std::string(settings.nodes.factory.protocol) + ": ";
  const std::pair<std::uint64_t, std::string_view> counts[] = {
      {result.events, "events"},   {result.acknowledged, "acknowledged"},
      {result.unknown, "unknown"}, {result.leader_changes, "leader changes"},
      {result.crashes, "crashes"}, {result.power_losses, "power losses"}};
  for (const auto& [count, what] : counts) {
    line += std::to_string(count) + " " + std::string(what) + ", ";
  }
  char trace[17];
  std::snprintf(trace, sizeof trace, "%016llx", static_cast<unsigned long long>(result.trace_hash));
  return line + sim::rounded_time(result.time) + " simulated, trace " + trace;
}

}  // namespace

sim::RunPrinter scenario_of(const consensus::Protocol& protocol, PrintLine print) {
  return {.describe_message =
              [describe = protocol.describe_message](ByteView message) {
                std::string text = describe(message);
                return text.starts_with("heartbeat") ? std::string() : text;
              },
          .describe_state = protocol.describe_state,
          .describe_cell = protocol.describe_cell,
          .print = std::move(print)};
}

bool print_run(sim::RunSettings settings, const consensus::Protocol& protocol, bool is_verbose,
               const PrintLine& print) {
  const sim::RunPrinter scenario = scenario_of(protocol, print);
  settings.scenario = is_verbose ? &scenario : nullptr;
  sim::FaultSchedule faults;
  settings.faults.on_fault = [&faults](const sim::FaultEvent& fault) { faults.push_back(fault); };
  const sim::RunResult result = sim::run(settings);
  if (is_verbose && settings.carry_out == nullptr) {  // the library's runs do not record their faults
    print(summary_of(faults, result, settings));
  }
  print(result_line(settings, result));
  print(result.violation.empty() ? "clean: no rule was broken" : "VIOLATION " + result.violation);
  return result.violation.empty();
}

std::optional<NamedRun> parse_run_name(std::string_view name) {
  const std::size_t slash = std::min(name.find('/'), name.size());
  const std::string_view seed = name.substr(std::min(slash + 1, name.size()));
  NamedRun run{.protocol = find_simulated(name.substr(0, slash))};
  const auto [end, error] = std::from_chars(seed.data(), seed.data() + seed.size(), run.seed);
  const bool is_whole = error == std::errc() && end == seed.data() + seed.size();
  return run.protocol != nullptr && is_whole ? std::optional(run) : std::nullopt;
}

}  // namespace quorate
