#pragma once
// Handles the web UI requests that concern only this member. The request "page" returns {"writes", "znodes"}, the
// features that the UI may offer. The member's services handle the other requests.

#include <optional>
#include <string>

#include "net/client/security.h"
#include "server/ui/api.h"
#include "server/web_ui_context.h"

namespace quorate {

/// Returns nullopt if the request cannot be handled locally. Called on the event loop.
[[nodiscard]] std::optional<ui::ApiResponse> local_response(const server::MemberView& member,
                                                            const ui::ApiRequest& api_request);

/// Forwards the request to a member's built-in web UI. Blocking.
[[nodiscard]] ui::ApiResponse query_member_api(const std::string& endpoint, const client::Security& security,
                                               int timeout_ms, const ui::ApiRequest& api_request);

}  // namespace quorate
