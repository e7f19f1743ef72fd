#pragma once
// Handles the web UI requests that concern only this member. The request "page" returns which features ("writes",
// "znodes") the UI may offer. The member's services handle the other requests.

#include <optional>
#include <string>

#include "net/client/security.h"
#include "server/ui/api.h"
#include "server/web_ui_context.h"

namespace quorate {

/// Handles a web UI request that concerns only this member; returns nullopt for any other. Called on the event loop.
[[nodiscard]] std::optional<ui::ApiResponse> local_response(const server::MemberView& member,
                                                            const ui::ApiRequest& api_request);

/// Forwards the request to a member's built-in web UI. Blocking.
[[nodiscard]] ui::ApiResponse query_member_api(const std::string& endpoint, const client::Security& security,
                                               int timeout_ms, const ui::ApiRequest& api_request);

}  // namespace quorate
