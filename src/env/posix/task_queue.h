#pragma once
// The queue of work that other threads post to the loop, and the wake-up protocol.
//
// Invariants:
// 1. The loop sees every post made before it checks for work; a later post wakes it.
// 2. A post to a loop that is awake makes no system call.
// The race: the loop stores sleeping_ and then reads filled_; a posting thread stores filled_ and then reads sleeping_.
// All four operations are sequentially consistent, so at least one of the two sees the other's store.
// Shared by the loop and all posting threads; exists as long as any of them.

#include <atomic>
#include <functional>
#include <mutex>
#include <vector>

#include "env/posix/task_runner.h"

namespace quorate::posix {

class TaskQueue final : public TaskRunner {
 public:
  /// Takes ownership of `event_descriptor`, an eventfd.
  explicit TaskQueue(int event_descriptor) : event_descriptor_(event_descriptor) {}
  ~TaskQueue() override;

  void post(std::function<void()> work) override;
  /// Wakes the loop. Safe to call from any thread and from a signal handler.
  void wake() noexcept;

  /// Called before the loop blocks. Returns false if work has been posted, in which case the loop must not block.
  [[nodiscard]] bool begin_sleep();
  void end_sleep() { sleeping_.store(false); }

  [[nodiscard]] bool filled() const { return filled_.load(); }
  /// Moves all posted work into `work`, which must be empty.
  void take(std::vector<std::function<void()>>& work);
  /// Called when the loop is destroyed. Drops all queued work, and any work posted later.
  void close();

  [[nodiscard]] std::uint64_t wakeups() const { return wakeups_.load(std::memory_order_relaxed); }

 private:
  const int event_descriptor_;
  std::atomic<bool> filled_{false};
  std::atomic<bool> sleeping_{false};
  std::atomic<std::uint64_t> wakeups_{0};
  std::mutex mutex_;
  std::vector<std::function<void()>> work_;  // guarded by mutex_
  bool closed_ = false;                      // guarded by mutex_
};

}  // namespace quorate::posix
