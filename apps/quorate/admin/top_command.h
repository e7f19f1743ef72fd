#pragma once
// `quorate top`: the clients, users and key prefixes that cause the most load, summed over all members.

#include <span>
#include <string>
#include <string_view>

#include "cluster/client.h"

namespace quorate {

int top_command(std::span<const std::string> arguments);

/// The output of `quorate top -w json`, for the web UI. `sort` is the name of a column.
[[nodiscard]] Result<std::string> top_as_json(ClusterClient& cluster, std::string_view sort);

}  // namespace quorate
