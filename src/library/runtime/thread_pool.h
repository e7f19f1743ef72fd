#pragma once
// A pool of threads, and the serial executors that share it.
//
// Invariants:
//   1. The jobs of one executor run one at a time, in the order in which they were queued, on any thread of the pool.
//   2. An executor with jobs waits only while all threads are busy. Executors take turns, each with all its queued
//   jobs.
//   3. A thread starts only when no other is free. An executor without jobs costs only its memory.
//   4. A job that was accepted runs, at the latest in SerialExecutor::end().
// Thread-safe, except that end() must be called by only one thread, and not by one of the pool.

#include <condition_variable>
#include <cstddef>
#include <deque>
#include <memory>
#include <mutex>
#include <string>
#include <thread>
#include <utility>
#include <vector>

#include "library/runtime/executor.h"

namespace quorate::library {

class SerialExecutor;

class ThreadPool {
 public:
  ThreadPool(std::string name, std::size_t max_threads) : name_(std::move(name)), max_threads_(max_threads) {}
  ~ThreadPool() { end(); }

  [[nodiscard]] std::size_t max_threads() const { return max_threads_; }
  /// Joins the threads. End the pool's executors first.
  void end();

 private:
  friend class SerialExecutor;

  /// Makes sure that a free thread will look at `ready_`. Returns true if the caller must notify `wake_`.
  [[nodiscard]] bool claim_thread();
  void run();

  const std::string name_;
  const std::size_t max_threads_;
  std::mutex mutex_;  ///< guards the members below, and the state of the executors
  std::condition_variable wake_;
  std::condition_variable drained_;  ///< notified when an executor has run out of jobs
  std::vector<std::thread> threads_;
  std::deque<SerialExecutor*> ready_;  ///< the executors that have jobs and no thread
  std::size_t sleeping_ = 0;
  /// A thread is waking up or starting. It wakes the next one if needed, so a burst costs the caller one system call.
  bool is_waking_ = false;
  bool is_ending_ = false;
};

class SerialExecutor final : public NodeExecutor {
 public:
  SerialExecutor(std::shared_ptr<ThreadPool> pool, std::shared_ptr<const CallbackRules> rules)
      : NodeExecutor(std::move(rules)), pool_(std::move(pool)) {}
  ~SerialExecutor() override { end(); }

  /// Throws std::system_error if the pool has no thread and cannot create one.
  bool add(Job&& job) override;
  /// Waits until all jobs have finished.
  void drain();
  /// Waits until all jobs have finished, and accepts no more.
  void end();

 private:
  friend class ThreadPool;

  const std::shared_ptr<ThreadPool> pool_;
  std::vector<Job> jobs_;
  bool is_scheduled_ = false;  ///< it is in the pool's `ready_`, or a thread runs its jobs
  bool has_ended_ = false;
};

/// Runs jobs beside each other, on as many threads of the pool as are free.
class ConcurrentExecutor {
 public:
  ConcurrentExecutor(std::shared_ptr<ThreadPool> pool, std::shared_ptr<const CallbackRules> rules)
      : pool_(std::move(pool)), rules_(std::move(rules)) {}
  ~ConcurrentExecutor() { end(); }

  /// Drops the job if the pool has no thread and cannot create one.
  void add(Job job);
  /// Waits until all jobs have finished. No job may be added meanwhile, or later.
  void end();

 private:
  void run_next(SerialExecutor& lane);

  const std::shared_ptr<ThreadPool> pool_;
  const std::shared_ptr<const CallbackRules> rules_;
  std::mutex mutex_;  ///< guards the members below
  std::deque<Job> jobs_;
  std::vector<std::unique_ptr<SerialExecutor>> lanes_;  ///< each runs one job at a time
  std::vector<SerialExecutor*> idle_lanes_;
};

}  // namespace quorate::library
