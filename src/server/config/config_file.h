#pragma once
// Reads an etcd configuration file (YAML or JSON, with flag names as keys) and converts it to the equivalent flags.
//
// As in etcd (sigs.k8s.io/yaml, then encoding/json), keys have any letter case, `<<` merges a map where it stands, and
// a repeated key replaces the earlier one with all that is below it. Blocking; used only at startup.

#include <span>
#include <string>
#include <vector>

#include "base/result.h"
#include "server/config/flag.h"
#include "server/config/setting.h"

namespace quorate::server {

/// Returns the settings in file order, also those whose flag does not exist. TLS, discovery and socket
/// options are nested maps. Lists are joined with commas. Fails if two keys give one flag different values, or if a
/// repeated key drops a critical setting. An error names the file and the line.
[[nodiscard]] Result<std::vector<Setting>> read_config_file(const std::string& path, std::span<const Flag> flags);

}  // namespace quorate::server
