#pragma once
// Remembers which stages were slow in the last few seconds, so that a slow request can be explained afterwards without
// requests having to carry timestamps.
//
// Only stages that took at least kMin are kept. A faster stage costs one comparison.
// Owned by PutLatencyStages, on the node's loop.

#include <array>
#include <cstdint>
#include <vector>

#include "base/time.h"

namespace quorate::group {

class SlowStageHistory {
 public:
  static constexpr std::size_t kStages = 4;
  static constexpr Duration kMin = std::chrono::milliseconds(1);
  static constexpr Duration kSlot = std::chrono::milliseconds(100);
  static constexpr std::int64_t kSlots = 128;  ///< 12.8 s in total, longer than a request may wait

  using Times = std::array<Duration, kStages>;

  void add(std::size_t stage, Instant from, Instant to) {
    if (to - from >= kMin) {
      spread(stage, from, to);
    }
  }
  /// The time spent in each stage between two instants, with a precision of about kSlot.
  [[nodiscard]] Times during(Instant from, Instant to) const;

 private:
  struct Slot {
    std::int64_t number = -1;
    Times times{};
  };
  void spread(std::size_t stage, Instant from, Instant to);

  std::vector<Slot> slots_;  ///< a ring buffer of time slots; allocated when a stage is first slow
};

}  // namespace quorate::group
