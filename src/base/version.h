#pragma once
// The format version of the data that nodes exchange and store: messages, log entries and records.
//
// Any addition to these formats increments the version. A node understands all versions up to its own. The cluster
// version is the minimum over all members, and a new feature is used only once the cluster version has reached it. See
// docs/internals/design/membership.md#the-cluster-version.

#include <cstdint>

namespace quorate {

using Version = std::uint32_t;

/// The oldest version that a peer may run as, and the release that has it. Every cluster uses at least this version,
/// from its first entry on. Stored data may be of any earlier version (src/migration).
inline constexpr Version kOldestVersion = 7;
inline constexpr const char* kOldestRelease = "0.8";

/// The newest version that this program supports.
inline constexpr Version kNewestVersion = 7;

/// True if a member that has published `published` keeps the stored cluster version at the last unsupported one. It
/// runs that release, or holds the cluster at it.
[[nodiscard]] constexpr bool holds_unsupported_version(Version published, Version stored) {
  return stored < kOldestVersion && published == kOldestVersion - 1;
}

}  // namespace quorate
