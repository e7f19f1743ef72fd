#pragma once
// Descriptions of nodes, entries and logs for the model checker's output. Pure functions.

#include <cstdint>
#include <string>
#include <vector>

#include "consensus/contract/entry.h"

namespace quorate::explore {

[[nodiscard]] inline std::string to_text(std::string text) { return text; }
[[nodiscard]] inline std::string to_text(std::uint64_t number) { return std::to_string(number); }
[[nodiscard]] std::string to_text(NodeId node);
/// Formats an entry id as "index@term".
[[nodiscard]] std::string to_text(EntryId id);
[[nodiscard]] std::string to_text(const std::vector<consensus::Entry>& log);
[[nodiscard]] std::string to_text(const consensus::Membership& membership);

}  // namespace quorate::explore
