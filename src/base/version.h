#pragma once
// The version of what nodes exchange and store: messages, log entries and records.
//
// Each version that adds something to them has the next number. A node understands everything up to its own
// number. The cluster's version is the lowest of its members' numbers; what a later version added is used only when the
// cluster has reached that version. See docs/internals/decisions/rolling-upgrades.md.

#include <cstdint>

namespace quorate {

using Version = std::uint32_t;

/// A made-up future version for tests of upgrades: it has one more field and one more command. It exists only in
/// programs built with QUORATE_NEXT_VERSION. Such a program can run as the current version or as this one.
inline constexpr Version kNextVersion = 3;

/// The newest version that this program supports. Version 0 means a program from before versions had numbers.
#ifdef QUORATE_NEXT_VERSION
inline constexpr Version kNewestVersion = kNextVersion;
#else
inline constexpr Version kNewestVersion = 2;
#endif

}  // namespace quorate
