#pragma once
// Gathers the command line, environment variables and the configuration file into one table of settings, and applies
// it.
//
// Invariants:
//   1. A flag, its variable and its key in the file are equivalent. The command line overrides the environment.
//   2. The file overrides both. Beside it, etcd's flags and variables are ignored, as in etcd. Quorate's own are not.
//   3. A critical setting (Flag::is_critical) is otherwise obeyed or refused, also if it is misspelled.
//   4. An empty value selects the default only where etcd allows that, or where nothing critical depends on it.

#include <map>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "base/result.h"
#include "server/config/flag.h"
#include "server/config/setting.h"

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
  bool check = false;
  std::string config_file;  ///< empty if none was given
  /// The settings that were given, by the flag's name. A preset is the source of the options that it has changed.
  std::map<std::string, Setting, std::less<>> given;

  // Notes for the operator. Each list becomes at most one warning.

  /// Flags that are accepted but have no effect, each formatted as "--flag=value (what replaces it)".
  std::vector<std::string> without_effect;
  /// Environment variables that have the program's prefix but match no flag.
  std::vector<std::string> unknown_variables;
  std::vector<std::string> unknown_keys;  ///< keys in the configuration file, each with an optional suggestion
  std::vector<std::string> overridden;    ///< flags and variables that are ignored because of the file
  std::map<std::string, std::string> overridden_values;  ///< their values, by the flag's name
};

/// Calls the setters of `flags`. `arguments` excludes the program name and the subcommand.
[[nodiscard]] Result<ParsedFlags> parse_flags(std::span<const Flag> flags, std::span<const std::string> arguments,
                                              const EnvironmentVariables& variables = {});

/// Each supported flag with the value that its option has now. The source is empty if the flag was not given.
[[nodiscard]] std::vector<Setting> effective_settings(std::span<const Flag> flags, const ParsedFlags& parsed);

inline constexpr std::string_view kConfigFileHelp =
    "path to a YAML configuration file; if set, etcd's other flags and variables are ignored";
inline constexpr std::string_view kCheckHelp = "print the settings and what a start would do; change nothing";

/// One line for each common flag.
[[nodiscard]] std::string short_help(std::span<const Flag> flags);
/// Every flag with its default and description.
[[nodiscard]] std::string long_help(std::span<const Flag> flags);

}  // namespace quorate::server
