#pragma once
// Logs a visitor of the web UI in, by the rule of `quorate status --user` (client::RpcClient::log_in). Without a
// quorum, each reachable member checks the password alone, and issues a token that only it accepts.
//
// The password is not kept. Blocking and thread-safe.

#include <string>
#include <vector>

#include "base/result.h"
#include "cluster/client.h"
#include "net/client/security.h"
#include "server/ui/api.h"

namespace quorate {

/// Uses the request's parameters `name` and `password`. The first of the `endpoints` must accept them.
[[nodiscard]] Result<ui::Credentials> log_in_visitor(const std::string& endpoints, const client::Security& security,
                                                     const ui::ApiRequest& api_request);

/// True if the visitor logged in without a quorum, and must log in again for the diagnosis to be complete. A member has
/// come back since then, or its token has ended.
[[nodiscard]] bool lacks_member_token(const ui::ApiRequest& api_request, const std::vector<NodeResponse>& responses);

}  // namespace quorate
