#pragma once
// Descriptions of nodes, entries and logs for the explorer's output. Pure functions.

#include <cstdint>
#include <string>
#include <vector>

#include "consensus/contract/entry.h"

namespace quorate::explore {

[[nodiscard]] inline std::string words(std::string text) { return text; }
[[nodiscard]] inline std::string words(std::uint64_t number) { return std::to_string(number); }
[[nodiscard]] std::string words(NodeId node);
/// index@term
[[nodiscard]] std::string words(EntryId id);
[[nodiscard]] std::string words(const std::vector<consensus::Entry>& log);
[[nodiscard]] std::string words(const consensus::Membership& membership);

}  // namespace quorate::explore
