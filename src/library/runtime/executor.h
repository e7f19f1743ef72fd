#pragma once
// The base of the executors that run a node's jobs and the user's callbacks, and the start of the library's threads.
//
// Invariants:
//   1. No exception leaves a callback. It is logged, unless the node has ended.
//   2. A callback that is posted after the executor has ended runs on the calling thread.
//   3. A callback is dropped in only one case: it keeps retrying on a thread of a node that has stopped.
// Thread-safe. An executor is shared with the handles and promises, so it may outlive its node.

#include <atomic>
#include <chrono>
#include <functional>
#include <memory>
#include <string>
#include <thread>
#include <utility>

#include "library/service/workers.h"
#include "quorate/pending.h"

namespace quorate::library {

/// Starts a thread that runs `body`. It receives only the signals that it causes itself, such as SIGSEGV. `name` is
/// truncated to 15 characters.
/// Throws std::system_error if the thread cannot be created.
[[nodiscard]] std::thread start_library_thread(const std::string& name, Job body);

/// Shared by all executors of one node.
struct CallbackRules {
  using Clock = std::chrono::steady_clock;

  /// Logs an exception. Called only on the node's threads, so it may use the node.
  std::function<void(std::string text)> report;
  /// After this time, callbacks that keep retrying are dropped. Set when the node stops.
  std::atomic<Clock::time_point> retries_end = Clock::time_point::max();
};

class NodeExecutor : public v1::detail::Executor {
 public:
  explicit NodeExecutor(std::shared_ptr<const CallbackRules> rules) : rules_(std::move(rules)) {}

  /// Enqueues `job`. Once the executor has ended, it returns false and leaves `job` unchanged.
  virtual bool add(Job&& job) = 0;
  /// Declares that the calling thread now runs the jobs of this executor.
  void become_current() const;

  [[nodiscard]] bool is_current() const final;
  void run(const std::function<void()>& callback) final { call(*rules_, callback); }
  void post(std::function<void()> callback) final;

 private:
  [[nodiscard]] static bool is_on_thread_of(const CallbackRules& rules);
  static void call(const CallbackRules& rules, const std::function<void()>& callback);

  const std::shared_ptr<const CallbackRules> rules_;
};

}  // namespace quorate::library
