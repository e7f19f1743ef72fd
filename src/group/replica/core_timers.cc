#include "group/replica/core_timers.h"

#include "base/assert.h"

namespace quorate::group {

using consensus::TimerKind;

CoreTimers::CoreTimers(env::Clock& clock, env::Loop& loop, env::Entropy& entropy, Callback<TimerKind> fired)
    : clock_(clock),
      entropy_(entropy),
      fired_(fired),
      slots_{{make_slot(loop, 0), make_slot(loop, 1), make_slot(loop, 2), make_slot(loop, 3)}} {}

CoreTimers::Slot CoreTimers::make_slot(env::Loop& loop, std::uint64_t kind) {
  return Slot(loop, Callback<>::to<&CoreTimers::on_fired>(this, kind));
}

void CoreTimers::set(const consensus::SetTimer& timer) {
  QUORATE_ASSERT(timer.min.count() >= 0 && timer.min <= timer.max, "a timer's range is in order", timer.min.count(),
                 timer.max.count());
  const std::uint64_t delay =
      entropy_.between(static_cast<std::uint64_t>(timer.min.count()), static_cast<std::uint64_t>(timer.max.count()));
  Slot& slot = slots_.at(static_cast<std::size_t>(timer.kind));
  slot.deadline = clock_.now() + Duration(static_cast<Duration::rep>(delay));
  slot.timer.arm_no_later_than(slot.deadline);
}

void CoreTimers::on_fired(std::uint64_t kind) {
  Slot& slot = slots_.at(kind);
  if (clock_.now() < slot.deadline) {
    slot.timer.arm(slot.deadline);
    return;
  }
  fired_(static_cast<TimerKind>(kind));
}

void CoreTimers::cancel(TimerKind kind) { slots_.at(static_cast<std::size_t>(kind)).timer.cancel(); }

void CoreTimers::stop() {
  for (Slot& slot : slots_) {
    slot.timer.cancel();
  }
}

}  // namespace quorate::group
