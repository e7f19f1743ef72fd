#pragma once
// Asks a member which consensus protocol each of its services runs. Blocking.

#include <map>
#include <string>
#include <vector>

#include "cluster/client.h"

namespace quorate {

/// The names that --consensus takes, by the name of the service.
using ServiceProtocols = std::map<std::string, std::string>;

/// Asks the member with the best view. Omits the services that it does not run, and all of them if the call fails.
[[nodiscard]] ServiceProtocols fetch_protocols(const ClusterClient& cluster, const std::vector<NodeResponse>& members);

}  // namespace quorate
