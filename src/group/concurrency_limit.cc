#include "group/concurrency_limit.h"

#include "base/assert.h"

namespace quorate::group {

std::unique_ptr<SnapshotSlots::Claim> SnapshotSlots::claim(Callback<> granted) {
  ++last_number_;
  if (free_ > 0 && waiting_.empty()) {
    --free_;
  } else {
    waiting_.emplace(last_number_, granted);
  }
  return std::make_unique<Claim>(*this, last_number_);
}

void SnapshotSlots::give_up(std::uint64_t number) {
  if (waiting_.erase(number) > 0) {
    return;
  }
  QUORATE_ASSERT(free_ < count_, "only a held slot is released", number, count_);
  ++free_;
  if (!waiting_.empty() && !timer_.is_armed()) {
    timer_.arm(clock_.now());
  }
}

/// Grants the free slots to waiting claims. Slots that are released during this call are granted in the next loop
/// iteration, so the call stays short even if thousands of waiters no longer need their slot.
void SnapshotSlots::grant(std::uint64_t) {
  for (std::uint32_t left = free_; left > 0 && free_ > 0 && !waiting_.empty(); --left) {
    --free_;
    const Callback<> granted = waiting_.extract(waiting_.begin()).mapped();
    granted();
  }
}

}  // namespace quorate::group
