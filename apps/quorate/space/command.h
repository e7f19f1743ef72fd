#pragma once
// `quorate usage`: the keys, live bytes and history of each service, by prefix.

#include <span>
#include <string>
#include <string_view>

#include "cluster/client.h"

namespace quorate {

int usage_command(std::span<const std::string> arguments);

/// The command's JSON, for the web UI. `service` may be empty. `prefix` and `sort` are as on the command line.
[[nodiscard]] Result<std::string> usage_as_json(ClusterClient& cluster, std::string_view service,
                                                std::string_view prefix, std::string_view sort);

}  // namespace quorate
