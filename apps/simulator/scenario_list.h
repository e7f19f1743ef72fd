#pragma once
// Lists and plays the named scenarios of `quorate sim`.

#include <string_view>

namespace quorate {

/// Lists the scenarios of one protocol, or of all if `protocol` is empty. Returns exit code 0.
int list_scenarios(std::string_view protocol);

/// Plays every scenario with that name or ID, for one protocol or for all. If the scenario exists only for other
/// protocols, it is run with `protocol` anyway. Exit codes: 0 success, 1 a violation, 2 no such scenario.
int play_scenarios(std::string_view name_or_id, std::string_view protocol);

}  // namespace quorate
