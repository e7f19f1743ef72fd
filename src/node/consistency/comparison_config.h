#pragma once
// The settings of the consistency check. They may differ between members. A value type.

#include <cstdint>

#include "base/time.h"

namespace quorate::node {

struct ComparisonConfig {
  Duration interval = std::chrono::hours(6);        ///< between two background passes; 0: none
  Duration pause = std::chrono::milliseconds(125);  ///< before each slice of a background pass
  std::uint64_t slice_records = 4096;               ///< a slice also ends after 1 MiB
};

/// The trace point of a difference, confirmed or not. Its values are the group and the log index.
inline constexpr const char* kReplicasDifferTrace = "node.replicas_differ";

}  // namespace quorate::node
