#pragma once
// ZooKeeper's part of the cluster's page: the answer that page/znodes.js asks for.

#include "server/ui/api.h"
#include "zookeeper/service/znode_service.h"

namespace quorate::zookeeper {

/// For the question "znode" with `path`, and `after` for the children after that name. The answer has "error" ("",
/// "no_node" or "no_auth"), "data" in hexadecimal, "bytes", "version", "created" and "modified" (Unix times in ms),
/// "owner" (a session in hexadecimal), "child_count" and "children" (names).
[[nodiscard]] ui::ApiResponse describe_znode(ZnodeService& tree, const ui::ApiRequest& api_request);

}  // namespace quorate::zookeeper
