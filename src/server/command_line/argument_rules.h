#pragma once
// The rules that the arguments of all commands follow. The spelling of values is that of server/config/flag_values.h.
//
// Invariants:
//   1. An empty argument, as from an unset shell variable, is an error. So is an empty variable, except for etcdctl's.
//   2. A whole number is decimal, unless it begins with 0x.
//   3. A FILE or DIR is local. A path is an error if it looks remote, or if the shell should have expanded it.

#include <span>
#include <string>
#include <vector>

#include <CLI/CLI.hpp>

namespace quorate {

// These mark an option as an exception, with check().
/// For an empty value that has a meaning of its own, such as the first key.
[[nodiscard]] CLI::Validator may_be_empty();
/// For a DIR that may also be SCHEME://..., which the command checks.
[[nodiscard]] CLI::Validator may_be_url();

// These convert a value to a plain number, with transform().
[[nodiscard]] CLI::Validator whole_number();
/// A number of seconds, or a duration such as 2m.
[[nodiscard]] CLI::Validator whole_seconds();
/// A number of bytes, or a size such as 2GiB.
[[nodiscard]] CLI::Validator byte_size();

/// Applies the rules to `option`, whose value the help shows as `placeholder`.
void add_argument_rules(CLI::Option& option, const std::string& placeholder);

/// Turns each "--flag=" into "--flag" and "". CLI11 would take the next argument for the value, or set a switch.
[[nodiscard]] std::vector<std::string> separate_empty_values(std::span<const std::string> args);

/// Throws CLI::ValidationError if a variable that stands in for a flag of the parsed `command` is set, but empty.
void check_no_variable_is_empty(const CLI::App& command);

}  // namespace quorate
