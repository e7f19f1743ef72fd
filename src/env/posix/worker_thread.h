#pragma once
// A thread that runs blocking jobs sequentially, so that the loop never waits for them.
//
// Invariants:
// 1. Jobs run in the order in which they were added.
// 2. The destructor drops waiting jobs and waits for the running one.
// 3. The thread receives no signals.
// Any thread may call add().

#include <deque>
#include <functional>
#include <mutex>
#include <string>
#include <thread>

#include <semaphore.h>

namespace quorate::posix {

class WorkerThread {
 public:
  /// `name`: shown by system tools; at most 15 characters.
  explicit WorkerThread(const std::string& name);
  ~WorkerThread();
  WorkerThread(const WorkerThread&) = delete;
  WorkerThread& operator=(const WorkerThread&) = delete;

  void add(std::function<void()> job);
  /// Waits until all earlier jobs have run.
  void drain();

 private:
  void run();

  std::mutex mutex_;
  /// Counts the jobs, and the request to stop. A condition variable would cost one more system call for each wake-up.
  sem_t pending_{};
  std::deque<std::function<void()>> jobs_;
  bool stop_ = false;
  std::thread thread_;
};

}  // namespace quorate::posix
