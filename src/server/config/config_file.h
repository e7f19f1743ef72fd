#pragma once
// Reads etcd's configuration file: YAML or JSON, with flag names as keys. The result is what the same flags would be on
// the command line. Blocking; only at start.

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

/// The settings in the order of the file. As in etcd, TLS, discovery and socket options are in maps of their own. Lists
/// are joined with commas. An error names the file and the fault. Does not check whether the flags exist.
[[nodiscard]] Result<std::vector<FileSetting>> read_config_file(const std::string& path, std::span<const Flag> flags);

}  // namespace quorate::server
