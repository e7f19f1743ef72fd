#pragma once
// Prints one run of the simulator for `quorate sim --seed N`. With `--scenario` it also prints every event. Pure.

#include <optional>
#include <string_view>

#include "consensus/protocols/protocols.h"
#include "testing/runs/run.h"

namespace quorate {

using PrintLine = scenarios::SequenceDiagram::Print;

/// Prints a run of the protocol line by line. Heartbeats are left out.
[[nodiscard]] sim::TimelinePrinter scenario_of(const consensus::Protocol& protocol, PrintLine print);

/// Carries out the run and prints its result. With `tells`, first prints all events, the faults, and what was checked.
/// Returns true if no rule was broken.
bool print_run(sim::RunSettings settings, const consensus::Protocol& protocol, bool is_verbose, const PrintLine& print);

struct NamedRun {
  const consensus::Protocol* protocol = nullptr;
  std::uint64_t seed = 0;
};
/// Reads "PROTOCOL/SEED". Nothing if there is no such run.
[[nodiscard]] std::optional<NamedRun> parse_run_name(std::string_view name);

}  // namespace quorate
