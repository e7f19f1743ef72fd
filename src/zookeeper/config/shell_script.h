#pragma once
// Reads the variables that a simple shell script sets, such as ZooKeeper's java.env, without a shell.
//
// It supports assignments (with or without `export`), quotes, continued lines, comments, and $NAME, ${NAME} and
// ${NAME:-word}. Pure functions.

#include <functional>
#include <map>
#include <optional>
#include <string>
#include <string_view>

namespace quorate::zookeeper {

using ShellVariables = std::map<std::string, std::string, std::less<>>;

/// Returns `variables` with the script's assignments applied. Returns nothing if the script does anything else, because
/// the values are then unknown. `outer` looks up a variable that is not in `variables`, and returns nothing if it is
/// unknown.
[[nodiscard]] std::optional<ShellVariables> run_assignments(
    std::string_view script, ShellVariables variables,
    const std::function<std::optional<std::string>(const std::string&)>& outer);

}  // namespace quorate::zookeeper
