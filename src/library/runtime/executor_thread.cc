#include "library/runtime/executor_thread.h"

#include <csignal>

#include <pthread.h>

namespace quorate::library {
namespace {

thread_local const v1::detail::Executor* executor_of_this_thread = nullptr;

/// Blocks signals in this scope, so that a thread created here inherits the mask. Fault signals such as SIGSEGV stay
/// unblocked: if blocked, they would kill the process without running the program's handler.
class BlockedSignals {
 public:
  BlockedSignals() {
    sigset_t blocked;
    sigfillset(&blocked);
    for (const int fault : {SIGSEGV, SIGBUS, SIGFPE, SIGILL, SIGTRAP, SIGSYS, SIGABRT}) {
      sigdelset(&blocked, fault);
    }
    pthread_sigmask(SIG_BLOCK, &blocked, &before_);
  }
  ~BlockedSignals() { pthread_sigmask(SIG_SETMASK, &before_, nullptr); }
  BlockedSignals(const BlockedSignals&) = delete;
  BlockedSignals& operator=(const BlockedSignals&) = delete;

 private:
  sigset_t before_{};
};

}  // namespace

std::thread start_library_thread(const std::string& name, const v1::detail::Executor& executor, Job body) {
  const BlockedSignals blocked;
  return std::thread([name = name.substr(0, 15), &executor, body = std::move(body)]() mutable {
    pthread_setname_np(pthread_self(), name.c_str());
    executor_of_this_thread = &executor;
    body();
  });
}

const v1::detail::Executor* current_executor() { return executor_of_this_thread; }

bool ExecutorThread::add(Job&& job) {
  std::unique_lock lock(mutex_);
  if (has_ended_) {
    return false;
  }
  if (!has_thread_) {
    thread_ = start_library_thread(name_, *this, [this] { run(); });
    has_thread_ = true;
  }
  jobs_.push_back(std::move(job));
  if (std::exchange(is_sleeping_, false)) {
    lock.unlock();  // unlock first, or the thread would wake only to block on the mutex
    wake_.notify_one();
  }
  return true;
}

void ExecutorThread::post(std::function<void()> work) {
  Job job = std::move(work);
  if (!add(std::move(job))) {
    job();  // NOLINT(bugprone-use-after-move)
  }
}

void ExecutorThread::run() {
  std::vector<Job> batch;
  std::unique_lock lock(mutex_);
  while (!jobs_.empty() || !is_ending_) {
    if (jobs_.empty()) {
      is_sleeping_ = true;
      wake_.wait(lock);
      continue;
    }
    batch.swap(jobs_);
    lock.unlock();
    for (Job& job : batch) {
      std::exchange(job, nullptr)();
    }
    batch.clear();
    lock.lock();
  }
  has_ended_ = true;
}

void ExecutorThread::end() {
  {
    const std::lock_guard lock(mutex_);
    is_ending_ = true;
    has_ended_ = has_ended_ || !has_thread_;
  }
  wake_.notify_one();
  if (thread_.joinable()) {
    thread_.join();
  }
}

}  // namespace quorate::library

bool quorate::v1::detail::is_library_thread() { return library::current_executor() != nullptr; }
