#pragma once
// Reads the variables that a simple shell script sets, such as ZooKeeper's java.env, without a shell.
//
// It knows assignments, also behind `export`, with quotes, continued lines, comments, and $NAME, ${NAME} and
// ${NAME:-word}. Pure functions.

#include <functional>
#include <map>
#include <optional>
#include <string>
#include <string_view>

namespace quorate::server {

using ShellVariables = std::map<std::string, std::string, std::less<>>;

/// `variables` and the ones that the script has changed or added. None if the script does anything else: its variables
/// may then have other values. `outer` has the value of a variable that is not in `variables`; none: it is unknown.
[[nodiscard]] std::optional<ShellVariables> run_assignments(
    std::string_view script, ShellVariables variables,
    const std::function<std::optional<std::string>(const std::string&)>& outer);

}  // namespace quorate::server
