#pragma once
// Reads an etcd configuration file (YAML or JSON, with flag names as keys) and converts it to the equivalent
// command-line flags. Blocking; used only at startup.

#include <span>
#include <string>
#include <vector>

#include "base/result.h"
#include "server/config/flag.h"

namespace quorate::server {

struct FileSetting {
  std::string flag;   ///< without dashes
  std::string value;  ///< as on the command line; empty: the default
};

/// Returns the settings in file order. As in etcd, TLS, discovery and socket options are nested maps. Lists are joined
/// with commas. An error names the file and the problem. Does not check that the flags exist.
[[nodiscard]] Result<std::vector<FileSetting>> read_config_file(const std::string& path, std::span<const Flag> flags);

}  // namespace quorate::server
