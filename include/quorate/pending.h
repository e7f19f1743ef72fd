#pragma once
// The result of an asynchronous call. You can block on it, attach a callback, or await it in a coroutine.

#include <condition_variable>
#include <functional>
#include <memory>
#include <mutex>
#include <optional>
#include <utility>

#include "quorate/result.h"

namespace quorate::v1 {
namespace detail {

// Runs callbacks, one at a time.
class Executor {
 public:
  virtual ~Executor() = default;
  [[nodiscard]] virtual bool is_current() const = 0;
  // Runs `work` now, and catches its exceptions. That happens in the library, so programs need no -fexceptions.
  virtual void run(const std::function<void()>& work) { work(); }
  // Thread-safe. After the node is closed, `work` runs immediately on the calling thread.
  virtual void post(std::function<void()> work) = 0;
};

// True on the library's own threads, which must not block on each other.
[[nodiscard]] bool is_library_thread();

// The state that a Pending shares with the library. The library calls set() exactly once, from any thread.
template <class T>
class Promise {
 public:
  using Callback = std::function<void(Result<T>)>;

  explicit Promise(std::shared_ptr<Executor> executor) : executor_(std::move(executor)) {}

  void set(Result<T> result) {
    std::unique_lock lock(mutex_);
    if (!callback_) {
      result_.emplace(std::move(result));
      if (waiter_ != nullptr) waiter_->notify_one();
      return;
    }
    Callback callback = std::exchange(callback_, nullptr);
    lock.unlock();
    if (executor_->is_current()) {
      executor_->run([&] { callback(std::move(result)); });
    } else {
      post(std::move(callback), std::move(result));
    }
  }

  void then(Callback callback) {
    std::unique_lock lock(mutex_);
    if (!result_) {
      callback_ = std::move(callback);
      return;
    }
    lock.unlock();
    post(std::move(callback), std::move(*result_));
  }

  Result<T> get() {
    std::unique_lock lock(mutex_);
    if (!result_) {
      if (is_library_thread()) {
        return Error{ErrorCode::unknown,
                     "get() cannot wait inside a state machine or a callback: use then() or co_await"};
      }
      std::condition_variable waiter;
      waiter_ = &waiter;
      waiter.wait(lock, [this] { return result_.has_value(); });
      waiter_ = nullptr;
    }
    return std::move(*result_);
  }

 private:
  void post(Callback callback, Result<T> result) {
    // A std::function must be copyable, and T need not be.
    auto held = std::make_shared<Result<T>>(std::move(result));
    executor_->post([callback = std::move(callback), held] { callback(std::move(*held)); });
  }

  const std::shared_ptr<Executor> executor_;
  std::mutex mutex_;
  std::optional<Result<T>> result_;
  Callback callback_;
  std::condition_variable* waiter_ = nullptr;
};

}  // namespace detail

/// The result of an asynchronous call. The result can be retrieved only once, from any thread, using `get()`,
/// `then(callback)` or (in C++20) `co_await`. Destroying a Pending does not cancel the call.
/// `get()` returns by the call's timeout or node shutdown. It waits longer only for a read function that has started,
/// or for code that blocks the consensus thread (Options::apply_on_loop). `then` and `co_await` also wait while the
/// state machine is busy.
template <class T>
class Pending {
 public:
  explicit Pending(std::shared_ptr<detail::Promise<T>> promise) : promise_(std::move(promise)) {}
  Pending(Pending&&) noexcept = default;
  Pending& operator=(Pending&&) noexcept = default;

  /// Blocks until the result is available. If it would have to block inside a state machine or a callback, it fails
  /// with `unknown` instead.
  Result<T> get() { return std::exchange(promise_, nullptr)->get(); }

  /// Calls `callback` with the result. The callback runs between the group's commands, never at the same time as its
  /// state machine. For calls made on a Node, it runs on one of the node's threads. After the node is closed, it runs
  /// on the calling thread. The callback may make further calls, but it should return quickly. If it throws, the
  /// exception is logged and ignored.
  void then(std::function<void(Result<T>)> callback) { std::exchange(promise_, nullptr)->then(std::move(callback)); }

  /// Supports `co_await`, which yields the Result. The coroutine resumes on the thread where a `then` callback would
  /// run.
  [[nodiscard]] bool await_ready() const { return false; }
  template <class Coroutine>
  void await_suspend(Coroutine coroutine) {
    then([this, coroutine](Result<T> result) mutable {
      awaited_.emplace(std::move(result));
      coroutine.resume();
    });
  }
  Result<T> await_resume() { return std::move(*awaited_); }

 private:
  std::shared_ptr<detail::Promise<T>> promise_;
  std::optional<Result<T>> awaited_;
};

}  // namespace quorate::v1
