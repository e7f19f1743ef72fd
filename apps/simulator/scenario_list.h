#pragma once
// The named scenarios of `quorate sim`: lists and plays them.

#include <string_view>

namespace quorate {

/// Lists the scenarios of one protocol, or of all if `protocol` is empty. Returns exit code 0.
int list_scenarios(std::string_view protocol);

/// Plays every scenario with that name or scenario ID, of one protocol or of all. If only other protocols have the
/// scenario, the cores of `protocol` play it. Exit codes: 0, 1 if something wrong happened, 2 if there is no such
/// scenario.
int play_scenarios(std::string_view name_or_id, std::string_view protocol);

}  // namespace quorate
