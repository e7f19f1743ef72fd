#pragma once
// Answers the page's questions that concern only this member, as JSON. The question "page" returns {"writes",
// "znodes"}, the features that the page may offer. The member's services answer the other questions.

#include <optional>
#include <string>

#include "net/client/security.h"
#include "server/operator_page.h"
#include "server/ui/question.h"

namespace quorate {

/// Returns nothing if the question is not one for this member alone. Called on the event loop.
[[nodiscard]] std::optional<ui::Answer> answer_of_member(const server::MemberView& member,
                                                         const ui::Question& question);

/// Asks the page of a member. Blocking.
[[nodiscard]] ui::Answer ask_page_of_member(const std::string& endpoint, const client::Security& security,
                                            int timeout_ms, const ui::Question& question);

}  // namespace quorate
