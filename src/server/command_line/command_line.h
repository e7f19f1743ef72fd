#pragma once
// Parses the command line in the same way for all commands.

#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include <CLI/CLI.hpp>

#include "net/client/security.h"

namespace quorate {

/// Returns nothing if the command shall run, else the exit code: 0 after --help, 2 after a mistake. A mistake is
/// reported in one line on stderr: the wrong word, the nearest valid one, and the --help to read. `app` has the whole
/// name of the command, as in "quorate member".
[[nodiscard]] std::optional<int> parse_command_line(CLI::App& app, std::span<const std::string> words);

/// For options of unsigned types, because CLI11 reads -1 as a very large number.
[[nodiscard]] CLI::Validator whole_number();

/// For options of floating-point types: the number must be above 0.
[[nodiscard]] CLI::Validator above_zero();

/// The flags of etcdctl for TLS and for the user, with their ETCDCTL_* variables. It uses the command's final callback.
void add_security_flags(CLI::App& command, client::Security& security);

/// The name that `word` probably means; empty if none is near.
[[nodiscard]] std::string nearest_name(std::string_view word, const std::vector<std::string>& names);

}  // namespace quorate
