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

/// The help of subcommands does not show the flags of this group.
inline constexpr const char* kFlagsWithoutCommand = "Flags without a command";

/// Returns nothing if the command shall run, else the exit code: 0 after --help, 2 after a mistake. A mistake is
/// reported in one line on stderr: the wrong word, the nearest valid one, and the --help to read. `app` has the whole
/// name of the command, as in "quorate member". Of a flag's long names only the first is shown; all are accepted.
[[nodiscard]] std::optional<int> parse_command_line(CLI::App& app, std::span<const std::string> args);

/// For options of unsigned types, because CLI11 reads -1 as a very large number.
[[nodiscard]] CLI::Validator whole_number();

/// For options of floating-point types: the number must be above 0.
[[nodiscard]] CLI::Validator above_zero();

/// -w simple|table|json, as in etcdctl. --json is accepted too.
void add_format_flag(CLI::App& command, std::string& format);

/// --consensus. --protocol is accepted too.
CLI::Option* add_consensus_flag(CLI::App& command, std::string& protocol, const std::string& description);

/// "127.0.0.1:7000" for "7000". Any other text stays as it is.
[[nodiscard]] std::string with_loopback_host(const std::string& address);

/// The flags of etcdctl for TLS and for the user, with their ETCDCTL_* variables. It uses the command's final callback.
void add_security_flags(CLI::App& command, client::Security& security);

/// The name that `word` probably means; empty if none is near.
[[nodiscard]] std::string nearest_name(std::string_view word, const std::vector<std::string>& names);

}  // namespace quorate
