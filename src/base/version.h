#pragma once
// The version of what nodes exchange and store: messages, log entries and records.
//
// Each version that adds something to them has the next number. A node understands everything up to its own
// number. The cluster's version is the lowest of its members' numbers; what a later version added is used only when the
// cluster has reached that version. See docs/internals/decisions/rolling-upgrades.md.

#include <cstdint>

namespace quorate {

using Version = std::uint32_t;

/// Stands for the next version in tests of upgrades: it has one more field and one more command. Only programs with the
/// build option QUORATE_NEXT_VERSION know it. They can run as either version.
inline constexpr Version kNextVersion = 3;

/// The newest version that this program can be. 0 is every program from before versions were counted.
#ifdef QUORATE_NEXT_VERSION
inline constexpr Version kNewestVersion = kNextVersion;
#else
inline constexpr Version kNewestVersion = 2;
#endif

}  // namespace quorate
