#pragma once
// Converts between the user's number for a group and the group's id inside the node. Messages and file names use the
// user's number.

#include <string>

#include "base/ids.h"
#include "quorate/options.h"

namespace quorate::library {

inline constexpr v1::GroupNumber kLastGroupNumber = 1'000'000;

/// Each timeline of a group is a consensus group of its own. Their ids stay below those of ranges.
inline constexpr std::uint32_t kLastTimeline = 4'000;

/// Maps an application's group number to a GroupId. Ids up to 1,000,000 are reserved for Quorate (node/README.md).
[[nodiscard]] constexpr GroupId group_of(v1::GroupNumber number, std::uint32_t timeline = 0) {
  return GroupId((timeline + 1ULL) * kLastGroupNumber + number);
}
[[nodiscard]] constexpr v1::GroupNumber number_of(GroupId group) {
  return static_cast<v1::GroupNumber>((group.value() - 1) % kLastGroupNumber + 1);
}
[[nodiscard]] constexpr std::uint32_t timeline_of(GroupId group) {
  return static_cast<std::uint32_t>((group.value() - 1) / kLastGroupNumber - 1);
}
[[nodiscard]] constexpr GroupId successor_of(GroupId group) { return GroupId(group.value() + kLastGroupNumber); }
[[nodiscard]] inline std::string group_text(GroupId group) { return "group " + std::to_string(number_of(group)); }

}  // namespace quorate::library
