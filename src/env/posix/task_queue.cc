#include "env/posix/task_queue.h"

#include <cerrno>
#include <cstdint>
#include <utility>

#include <unistd.h>

#include "env/posix/descriptor.h"

namespace quorate::posix {

TaskQueue::~TaskQueue() { close_owned_descriptor(event_descriptor_); }

void TaskQueue::post(std::function<void()> work) {
  {
    const std::lock_guard lock(mutex_);
    if (closed_) {
      return;
    }
    work_.push_back(std::move(work));
  }
  filled_.store(true);
  if (sleeping_.exchange(false)) {
    wakeups_.fetch_add(1, std::memory_order_relaxed);
    wake();
  }
}

void TaskQueue::wake() noexcept {
  // The descriptor is watched edge-triggered and never read: each write is an event. It cannot overflow before 2^64
  // writes.
  const int saved = errno;
  const std::uint64_t one = 1;
  [[maybe_unused]] const ssize_t written = ::write(event_descriptor_, &one, sizeof one);
  errno = saved;  // preserve errno, because a signal handler may call wake()
}

bool TaskQueue::begin_sleep() {
  sleeping_.store(true);
  if (filled_.load()) {
    sleeping_.store(false);
    return false;
  }
  return true;
}

void TaskQueue::take(std::vector<std::function<void()>>& work) {
  filled_.store(false);
  const std::lock_guard lock(mutex_);
  work.swap(work_);
}

void TaskQueue::close() {
  // Destroyed outside the lock, because the destructor of a captured object may call post().
  std::vector<std::function<void()>> dropped;
  const std::lock_guard lock(mutex_);
  closed_ = true;
  dropped.swap(work_);
}

}  // namespace quorate::posix
