#include "library/runtime/thread_pool.h"

#include <system_error>

namespace quorate::library {

bool SerialExecutor::add(Job&& job) {
  std::unique_lock lock(pool_->mutex_);
  if (has_ended_) {
    return false;
  }
  const bool must_notify = !is_scheduled_ && pool_->claim_thread();
  jobs_.push_back(std::move(job));
  if (!std::exchange(is_scheduled_, true)) {
    pool_->ready_.push_back(this);
  }
  if (must_notify) {
    lock.unlock();  // unlock first, or the thread would wake only to block on the mutex
    pool_->wake_.notify_one();
  }
  return true;
}

void SerialExecutor::end() {
  std::unique_lock lock(pool_->mutex_);
  pool_->drained_.wait(lock, [this] { return !is_scheduled_; });
  has_ended_ = true;
}

bool ThreadPool::claim_thread() {
  if (is_waking_) {
    return false;
  }
  if (sleeping_ > 0) {
    is_waking_ = true;
    return true;
  }
  if (threads_.size() < max_threads_) {
    try {
      threads_.push_back(start_library_thread(name_, [this] { run(); }));
      is_waking_ = true;
    } catch (const std::system_error&) {
      if (threads_.empty()) {
        throw;
      }
    }
  }
  return false;
}

void ThreadPool::run() {
  std::vector<Job> batch;
  std::unique_lock lock(mutex_);
  is_waking_ = false;
  while (!is_ending_) {
    if (ready_.empty()) {
      ++sleeping_;
      wake_.wait(lock);
      --sleeping_;
      is_waking_ = false;
      continue;
    }
    SerialExecutor& executor = *ready_.front();
    ready_.pop_front();
    batch.swap(executor.jobs_);
    const bool must_notify = !ready_.empty() && claim_thread();  // these jobs may be slow
    lock.unlock();
    if (must_notify) {
      wake_.notify_one();
    }
    executor.become_current();
    for (Job& job : batch) {
      std::exchange(job, nullptr)();
    }
    batch.clear();
    lock.lock();
    if (executor.jobs_.empty()) {
      executor.is_scheduled_ = false;
      drained_.notify_all();
    } else {
      ready_.push_back(&executor);
    }
  }
}

void ThreadPool::end() {
  std::unique_lock lock(mutex_);
  is_ending_ = true;
  std::vector<std::thread> threads = std::exchange(threads_, {});
  lock.unlock();
  wake_.notify_all();
  for (std::thread& thread : threads) {
    thread.join();
  }
}

}  // namespace quorate::library
