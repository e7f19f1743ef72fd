#pragma once
// Prints one simulator run for `quorate sim run --seed N`. With `--trace`, also prints every event. No I/O.

#include <optional>
#include <string_view>

#include "consensus/protocols/protocols.h"
#include "simulator/runs/run.h"

namespace quorate {

using PrintLine = scenarios::SequenceDiagram::Print;

/// Returns a printer for the protocol's narration. Heartbeats are omitted.
[[nodiscard]] sim::RunPrinter scenario_of(const consensus::Protocol& protocol, PrintLine print);

/// Runs the simulation and prints its result. With `is_verbose`, first prints all events, the faults and the checks.
/// Returns true if there was no violation.
bool print_run(sim::RunSettings settings, const consensus::Protocol& protocol, bool is_verbose, const PrintLine& print);

struct NamedRun {
  const consensus::Protocol* protocol = nullptr;
  std::uint64_t seed = 0;
};
/// Parses "PROTOCOL/SEED". Returns nullopt if there is no such run.
[[nodiscard]] std::optional<NamedRun> parse_run_name(std::string_view name);

}  // namespace quorate
