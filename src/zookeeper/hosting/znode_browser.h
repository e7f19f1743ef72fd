#pragma once
// The API handler behind the web UI's znode browser (page/znodes.js).

#include "server/ui/api.h"
#include "zookeeper/service/znode_service.h"

namespace quorate::zookeeper {

/// Handles the API request "znode". Its parameters are `path`, and `after` to list the children after that name. The
/// response has "error" ("", "no_node" or "no_auth"), "data" in hexadecimal, "bytes", "version", "created" and
/// "modified" (Unix times in ms), "owner" (a session in hexadecimal), "child_count" and "children" (names).
[[nodiscard]] ui::ApiResponse describe_znode(ZnodeService& tree, const ui::ApiRequest& api_request);

}  // namespace quorate::zookeeper
