#pragma once
// Sets options from the command line, environment variables and the configuration file, following etcd's rules. The
// command line overrides the environment. With --config-file (or its variable), all other flags and variables are
// ignored. A flag, its variable and its key in the file are equivalent. An empty value means the default. Unknown
// variables and keys are ignored with a warning.

#include <map>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "base/result.h"
#include "server/config/flag.h"

namespace quorate::server {

/// A program's environment variables. With the prefix "ETCD_", ETCD_DATA_DIR stands for --data-dir.
struct EnvironmentVariables {
  std::string prefix{};
  std::map<std::string, std::string, std::less<>> values{};  ///< keyed by the full name
};

/// Collects the variables that start with `prefix`. `environment` is a null-terminated array of "NAME=value".
[[nodiscard]] EnvironmentVariables read_environment(std::string_view prefix, const char* const* environment);

struct ParsedFlags {
  bool help = false;
  bool help_all = false;

  // Notes for the operator. Each list becomes at most one warning.

  /// Flags that are accepted but have no effect, each formatted as "--flag=value (what replaces it)".
  std::vector<std::string> without_effect;
  /// Environment variables that have the program's prefix but match no flag.
  std::vector<std::string> unknown_variables;
  std::vector<std::string> unknown_keys;  ///< keys in the configuration file, each with an optional suggestion
  std::vector<std::string> overridden;    ///< flags and variables that are ignored because of the file
};

/// Calls the setters of `flags`. `arguments` excludes the program name and the subcommand.
[[nodiscard]] Result<ParsedFlags> parse_flags(std::span<const Flag> flags, std::span<const std::string> arguments,
                                              const EnvironmentVariables& variables = {});

/// One line for each common flag.
[[nodiscard]] std::string short_help(std::span<const Flag> flags);
/// Every flag with its default and description.
[[nodiscard]] std::string long_help(std::span<const Flag> flags);

}  // namespace quorate::server
