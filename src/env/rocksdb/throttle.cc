#include "env/rocksdb/throttle.h"

#include <algorithm>
#include <chrono>
#include <utility>

#include "env/posix/read_clock.h"

namespace quorate::env {

void Throttle::set_headroom(const Headroom& headroom) {
  const std::lock_guard lock(mutex_);
  headroom_ = headroom;
  changed_.notify_all();
}

void Throttle::pace(BackgroundWork work, double urgency) {
  constexpr Duration kSlice = std::chrono::milliseconds(1);  // a request may have to wait for a core this long
  thread_local Duration paced_until{};
  const Duration used = posix::read_clock(CLOCK_THREAD_CPUTIME_ID);
  if (used - paced_until < kSlice) {
    return;
  }
  const Duration took = used - std::exchange(paced_until, used);
  const bool is_compaction = work == BackgroundWork::file_compaction;
  if (is_compaction) {
    urgency = std::max({urgency, compaction_urgency_.load(), is_awaited_ ? kAwaited : 0});
  }
  const auto began = std::chrono::steady_clock::now();
  const auto end = [&] { return began + pause_after(took, share_of(work, headroom_, urgency)); };
  std::unique_lock lock(mutex_);
  while (std::chrono::steady_clock::now() < end()) {
    changed_.wait_until(lock, end());
  }
  if (is_compaction) {
    compaction_pauses_ += Duration(std::chrono::steady_clock::now() - began).count();
  }
}

}  // namespace quorate::env
