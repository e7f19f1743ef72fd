#include "group/replica/slow_stage_history.h"

#include <algorithm>

namespace quorate::group {

void SlowStageHistory::spread(std::size_t stage, Instant from, Instant to) {
  slots_.resize(kSlots);
  from = std::max(from, to - kSlot * (kSlots - 1));
  while (from < to) {
    const std::int64_t number = from.time_since_epoch() / kSlot;
    const Instant end = std::min(to, Instant((number + 1) * kSlot));
    Slot& slot = slots_[static_cast<std::size_t>(number % kSlots)];
    if (slot.number != number) {
      slot = Slot{.number = number};
    }
    slot.times[stage] += end - from;
    from = end;
  }
}

SlowStageHistory::Times SlowStageHistory::during(Instant from, Instant to) const {
  Times sums{};
  const std::int64_t first = from.time_since_epoch() / kSlot;
  const std::int64_t last = to.time_since_epoch() / kSlot;
  for (const Slot& slot : slots_) {
    if (slot.number >= first && slot.number <= last) {
      for (std::size_t stage = 0; stage < kStages; ++stage) {
        sums[stage] += slot.times[stage];
      }
    }
  }
  for (Duration& sum : sums) {
    sum = std::min(sum, to - from);
  }
  return sums;
}

}  // namespace quorate::group
