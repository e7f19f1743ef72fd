#pragma once
// Makes ServeOptions from the command line, ETCD_* variables and the configuration file, with etcd's rules. The command
// line has priority over the environment. With --config-file (or ETCD_CONFIG_FILE), all other flags and variables are
// ignored. A flag, its variable and its key in the file mean the same. An empty value means the default. Unknown
// variables and keys are ignored, with a warning.

#include <map>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "base/result.h"
#include "server/config/flag_table.h"
#include "server/config/options.h"

namespace quorate::server {

using Variables = std::map<std::string, std::string, std::less<>>;

/// The variables of `environment` ("NAME=value", null at the end) that begin with ETCD_.
[[nodiscard]] Variables etcd_variables(const char* const* environment);

struct ParsedFlags {
  ServeOptions options;
  bool help = false;
  bool help_all = false;
  std::string config_file;

  // Notes for the operator. Each list becomes at most one warning.
  std::vector<std::string> without_effect;           ///< "--flag=value (what replaces it)"
  std::vector<std::string> unknown_variables;        ///< names
  std::vector<std::string> unknown_keys;             ///< names in the configuration file, perhaps with the right one
  std::vector<std::string> overruled;                ///< flags and variables that are ignored because of the file
  std::vector<std::string> idle_zookeeper_settings;  ///< names in zoo.cfg that have no effect
};

/// Parses `arguments` (without program name and sub-command). `of_services`: the flags of hosted services; they are
/// known to the help too.
[[nodiscard]] Result<ParsedFlags> parse_serve_flags(std::span<const std::string> arguments, const Variables& variables,
                                                    std::span<const FlagSpec> of_services = {});

/// The short help, at most 24 lines and one for each flag of a service.
[[nodiscard]] std::string serve_help(std::span<const FlagSpec> of_services = {});
/// Every flag with its default and meaning.
[[nodiscard]] std::string serve_help_all(std::span<const FlagSpec> of_services = {});

}  // namespace quorate::server
