#pragma once
// The log texts for the conditions that Conditions finds: the condition, the member, since when, what it means and what
// to do.
//
// Used by the node, on the loop.

#include <functional>
#include <optional>
#include <string>
#include <string_view>

#include "env/clock.h"
#include "server/health/conditions.h"
#include "server/logging/event_log.h"

namespace quorate::server {

/// A member's name, or its id if it has none.
using NameOf = std::function<std::string(NodeId)>;

/// "1 of 3 members reachable, 2 needed"
[[nodiscard]] std::string reachable_text(std::size_t reachable, std::size_t members, std::size_t needed);

/// One line for the operator: "disk nearly full: 1.2 GiB of 40.0 GiB free". `facts` are the newest ones.
[[nodiscard]] std::string headline_of(const ConditionEvent& event, const NodeFacts& facts, const NameOf& name_of);

/// The meaning of the condition, and advice: the fields `means` and `do` of its warning.
[[nodiscard]] std::string meaning_of(const ConditionEvent& event, const NodeFacts& facts);
[[nodiscard]] std::string advice_for(const ConditionEvent& event, const NodeFacts& facts);

/// The name of the enumerator, for programs: "disk_slow".
[[nodiscard]] std::string_view condition_name(Condition condition);
/// The condition of a line from headline_of(), also of another version's. So a command can explain what a member says.
[[nodiscard]] std::optional<Condition> condition_of(std::string_view headline);

void report_condition(const ConditionEvent& event, const NodeFacts& facts, const NameOf& name_of,
                      const env::Clock& clock, EventLog& log);

}  // namespace quorate::server
