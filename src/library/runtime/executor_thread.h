#pragma once
// A library-owned thread that runs jobs from a queue, including the user's callbacks.
//
// Invariants:
//   1. Jobs run in the order in which they were queued. One wake-up runs all queued jobs.
//   2. The thread starts with the first job, so an unused worker costs nothing.
//   3. A job that was accepted runs, at the latest in end(). So no callback is lost.
// Thread-safe, except that end() must be called by only one thread, and not by the executor's own.

#include <condition_variable>
#include <functional>
#include <mutex>
#include <string>
#include <thread>
#include <utility>
#include <vector>

#include "library/service/workers.h"
#include "quorate/pending.h"

namespace quorate::library {

/// Starts a thread that runs `body`. It receives only the signals that it causes itself, such as SIGSEGV. `name` is
/// truncated to 15 characters.
/// Throws std::system_error if the thread cannot be created.
[[nodiscard]] std::thread start_library_thread(const std::string& name, const v1::detail::Executor& executor, Job body);
/// The executor of the calling thread; null if it is not a thread of the library.
[[nodiscard]] const v1::detail::Executor* current_executor();

class ExecutorThread final : public v1::detail::Executor {
 public:
  explicit ExecutorThread(std::string name) : name_(std::move(name)) {}
  ~ExecutorThread() override { end(); }
  ExecutorThread(const ExecutorThread&) = delete;
  ExecutorThread& operator=(const ExecutorThread&) = delete;

  /// Enqueues `job`. After end() it returns false and leaves `job` unchanged.
  bool add(Job&& job);
  /// Waits for all jobs to finish, and joins the thread.
  void end();

  [[nodiscard]] bool is_current() const override { return current_executor() == this; }
  void post(std::function<void()> work) override;

 private:
  void run();

  const std::string name_;
  std::thread thread_;
  std::mutex mutex_;  ///< guards the members below, and the start of the thread
  std::condition_variable wake_;
  std::vector<Job> jobs_;
  bool has_thread_ = false;
  bool is_sleeping_ = false;
  bool is_ending_ = false;
  bool has_ended_ = false;
};

}  // namespace quorate::library
