#pragma once
// Parses the command line in the same way for all commands.

#include <functional>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include <CLI/CLI.hpp>

#include "net/client/security.h"
#include "server/command_line/argument_rules.h"

namespace quorate {

/// Flags in this group are omitted from the help of subcommands.
inline constexpr const char* kFlagsWithoutCommand = "Flags without a command";

/// Runs a subcommand after its flags were parsed, and returns the exit code.
using CommandAction = std::function<int()>;

/// Parses `args`. Returns nullopt if the command should run, otherwise the exit code: 0 after --help, 2 after a usage
/// error. A usage error is one line on stderr with the bad argument, the closest valid one, and a pointer to --help.
/// The name of `app` must be the full command, such as "quorate member". The help omits the aliases of a flag.
/// All options follow the rules of argument_rules.h.
[[nodiscard]] std::optional<int> parse_command_line(CLI::App& app, std::span<const std::string> args);

/// Validates that a floating-point option is positive.
[[nodiscard]] CLI::Validator above_zero();

/// Adds the flag -w simple|table|json, as in etcdctl. --json is accepted too.
void add_format_flag(CLI::App& command, std::string& format);

/// Adds --accept lost-writes, for a command that otherwise copies only data that is known to be current.
void add_accept_lost_writes_flag(CLI::App& command, bool& is_accepted);

/// Adds the flag --consensus, with the alias --protocol.
CLI::Option* add_consensus_flag(CLI::App& command, std::string& protocol, const std::string& description);

/// The client address of a member on this machine that runs without flags.
[[nodiscard]] std::string default_endpoint();
/// Turns "7000" into "127.0.0.1:7000", or "[::1]:7000" without IPv4. Returns any other text unchanged.
[[nodiscard]] std::string with_loopback_host(const std::string& address);

/// Adds etcdctl's TLS and authentication flags and their ETCDCTL_* variables. Sets the command's final callback.
void add_security_flags(CLI::App& command, client::Security& security);

/// Adds --endpoints and its variable. The default is the current value of `endpoints`.
void add_endpoints_flag(CLI::App& command, std::string& endpoints);

/// Adds --endpoints and the security flags.
void add_cluster_flags(CLI::App& command, std::string& endpoints, client::Security& security);

/// Adds a flag for `min` seconds up to one day. The default is the current value of `seconds`.
void add_seconds_flag(CLI::App& command, const std::string& name, int& seconds, const std::string& description,
                      int min = 1);

/// The name that `word` is probably a typo of, or empty if none is close.
[[nodiscard]] std::string nearest_name(std::string_view word, const std::vector<std::string>& names);

}  // namespace quorate
