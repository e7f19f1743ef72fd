#pragma once
// Answers for the page of a member that concern only this member, as JSON. The question "page" gets {"writes",
// "znodes"}: what the page can do. The member's services answer the others.

#include <optional>
#include <string>

#include "net/client/security.h"
#include "server/operator_page.h"
#include "server/ui/question.h"

namespace quorate {

/// Returns nothing for all other questions. Called on the loop.
[[nodiscard]] std::optional<ui::Answer> answer_of_member(const server::MemberView& member,
                                                         const ui::Question& question);

/// Asks the page of a member. Blocking.
[[nodiscard]] ui::Answer ask_page_of_member(const std::string& endpoint, const client::Security& security,
                                            int timeout_ms, const ui::Question& question);

}  // namespace quorate
