#pragma once
// The delays of a playground's network and disks. Each is drawn between two limits. Values.

#include <chrono>

#include "base/time.h"

namespace quorate::play {

struct Timing {
  Duration least_travel;
  Duration most_travel;
  Duration between_messages;  ///< the shortest gap on one link
  Duration least_sync;
  Duration most_sync;
};

inline constexpr Timing kRandomTiming{.least_travel = std::chrono::milliseconds(3),
                                      .most_travel = std::chrono::milliseconds(5),
                                      .between_messages = std::chrono::microseconds(100),
                                      .least_sync = std::chrono::milliseconds(1),
                                      .most_sync = std::chrono::milliseconds(3)};

/// Round figures of one data centre, so that a person can add them up.
inline constexpr Timing kSteadyTiming{.least_travel = std::chrono::microseconds(500),
                                      .most_travel = std::chrono::microseconds(500),
                                      .between_messages = {},
                                      .least_sync = std::chrono::milliseconds(1),
                                      .most_sync = std::chrono::milliseconds(1)};

}  // namespace quorate::play
