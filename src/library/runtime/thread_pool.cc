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

void SerialExecutor::drain() {
  std::unique_lock lock(pool_->mutex_);
  pool_->drained_.wait(lock, [this] { return !is_scheduled_; });
}

void SerialExecutor::end() {
  std::unique_lock lock(pool_->mutex_);
  pool_->drained_.wait(lock, [this] { return !is_scheduled_; });
  has_ended_ = true;
}

void ConcurrentExecutor::add(Job job) {
  std::unique_lock lock(mutex_);
  jobs_.push_back(std::move(job));
  if (idle_lanes_.empty() && lanes_.size() < pool_->max_threads()) {
    idle_lanes_.push_back(lanes_.emplace_back(std::make_unique<SerialExecutor>(pool_, rules_)).get());
  }
  if (idle_lanes_.empty()) {
    return;
  }
  SerialExecutor& lane = *idle_lanes_.back();
  idle_lanes_.pop_back();
  lock.unlock();
  try {
    lane.add([this, &lane] { run_next(lane); });
  } catch (const std::system_error&) {
    lock.lock();
    idle_lanes_.push_back(&lane);
    jobs_.clear();
  }
}

/// After each job the lane queues again, so that the executors of a pool take turns.
void ConcurrentExecutor::run_next(SerialExecutor& lane) {
  std::unique_lock lock(mutex_);
  if (!jobs_.empty()) {
    Job job = std::move(jobs_.front());
    jobs_.pop_front();
    lock.unlock();
    std::exchange(job, nullptr)();
    lock.lock();
  }
  if (jobs_.empty()) {
    idle_lanes_.push_back(&lane);
  } else {
    lane.add([this, &lane] { run_next(lane); });
  }
}

void ConcurrentExecutor::end() {
  for (const std::unique_ptr<SerialExecutor>& lane : lanes_) {
    lane->end();
  }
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
