#pragma once
// Calls the key spaces of a cluster, for commands that also work without ranges. Blocking.

#include <string>
#include <string_view>
#include <vector>

#include "cluster/client.h"

namespace quorate {

/// Sends the operator call `name` (ranges/admin/messages.h) with an empty request to each key space, through the member
/// with the best view. Returns the responses, and leaves out the calls that failed.
[[nodiscard]] std::vector<std::string> call_key_spaces(const ClusterClient& cluster,
                                                       const std::vector<NodeResponse>& members,
                                                       std::string_view method, std::string_view name);

}  // namespace quorate
