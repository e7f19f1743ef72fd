#pragma once
// The delays of a playground's network and disks. Each is drawn between two limits. A value type.

#include <chrono>

#include "base/time.h"

namespace quorate::play {

struct Timing {
  Duration min_travel;
  Duration max_travel;
  Duration between_messages;  ///< the minimum gap between two arrivals on one link
  Duration min_sync;
  Duration max_sync;
};

inline constexpr Timing kRandomTiming{.min_travel = std::chrono::milliseconds(3),
                                      .max_travel = std::chrono::milliseconds(5),
                                      .between_messages = std::chrono::microseconds(100),
                                      .min_sync = std::chrono::milliseconds(1),
                                      .max_sync = std::chrono::milliseconds(3)};

/// Fixed delays that are typical of one data center. They are round numbers, so that the user can easily add them up.
inline constexpr Timing kSteadyTiming{.min_travel = std::chrono::microseconds(500),
                                      .max_travel = std::chrono::microseconds(500),
                                      .between_messages = {},
                                      .min_sync = std::chrono::milliseconds(1),
                                      .max_sync = std::chrono::milliseconds(1)};

}  // namespace quorate::play
