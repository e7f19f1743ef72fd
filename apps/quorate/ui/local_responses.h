#pragma once
// Answers the page's questions that concern only this member, as JSON. The question "page" returns {"writes",
// "znodes"}, the features that the page may offer. The member's services answer the other questions.

#include <optional>
#include <string>

#include "net/client/security.h"
#include "server/web_ui_context.h"
#include "server/ui/api.h"

namespace quorate {

/// Returns nothing if the question is not one for this member alone. Called on the event loop.
[[nodiscard]] std::optional<ui::ApiResponse> local_response(const server::MemberView& member,
                                                         const ui::ApiRequest& api_request);

/// Asks the page of a member. Blocking.
[[nodiscard]] ui::ApiResponse query_member_api(const std::string& endpoint, const client::Security& security,
                                            int timeout_ms, const ui::ApiRequest& api_request);

}  // namespace quorate
