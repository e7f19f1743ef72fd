#pragma once
// The event loop of a node: descriptors, timers, work from other threads, and deferred work.
//
// One loop iteration has these steps, in this order:
// 1. one epoll_wait, and everything that it reported;
// 2. work posted by other threads, then timers that were due when the wait ended, then deferred work;
// 3. one write per stream;
// 4. work that waited for these writes (a small sync), with its own deferred work and writes;
// 5. for a bounded time, more writes to the streams that have drained and still have a backlog.
// The iteration ends even if new events keep arriving. This bounds the batch size and ensures that responses are sent.
//
// Invariants:
// 1. Everything but post() and stop() runs on the thread that calls run().
// 2. A detached Source is never called again, even if events for it were already reported.
// 3. Arming a timer and watching a descriptor allocate nothing once the tables have grown. An iteration without due
//    timers makes no system call but epoll_wait.
// 4. A post to a loop that is awake makes no system call.
// Owned by `server` or a test; outlives everything that is attached.

#include <cstdint>
#include <functional>
#include <memory>
#include <string_view>

#include "base/result.h"
#include "env/clock.h"
#include "env/loop.h"
#include "env/posix/task_runner.h"

namespace quorate::posix {

class Watchdog;

/// The operations for which a descriptor is ready. Edge-triggered: the source must read or write until the system
/// returns EAGAIN.
struct Readiness {
  bool readable = false;
  bool writable = false;
  bool hung_up = false;  ///< end of stream, reset or error; the next read tells which
};

/// Identifies an attached source; never used again after detach().
using SourceId = std::uint64_t;

/// Receives the readiness events of a file descriptor. Called on the loop, only while attached to it.
class Source {
 public:
  virtual ~Source() = default;
  virtual void on_ready(Readiness readiness) = 0;
  /// Called at the end of the loop iteration, once after each request_flush(), to write the buffered output.
  virtual void on_iteration_end() {}
  /// See EventLoop::watch_stalls().
  virtual void on_stall() {}
};

class EventLoop final : public env::Loop, public env::Clock, public TaskRunner {
 public:
  /// Fails only if the system has no free descriptors.
  [[nodiscard]] static Result<std::unique_ptr<EventLoop>> make();
  ~EventLoop() override;

  EventLoop(const EventLoop&) = delete;
  EventLoop& operator=(const EventLoop&) = delete;

  /// Runs loop iterations until stop(). May be called again after it returned.
  void run();
  /// Runs one loop iteration and waits at most `longest` for an event. For tests and embedding.
  void run_once(Duration longest);
  /// Makes run() return after the current loop iteration. Safe to call from any thread and from a signal handler.
  void stop() noexcept;

  env::TimerId arm(Instant deadline, Callback<> fired) override;
  void cancel(env::TimerId timer) override;
  void defer(Callback<> work) override;
  [[nodiscard]] std::optional<env::CpuTimes> cpu_times() const override;

  void post(std::function<void()> work) override;
  /// A task runner that may outlive the loop. Work posted after the loop is destroyed is dropped.
  [[nodiscard]] std::shared_ptr<TaskRunner> shared_task_runner() const;

  [[nodiscard]] Instant now() const override;
  [[nodiscard]] WallTime wall() const override;

  /// Registers a source and returns its id. Use watch() to add a descriptor for it.
  [[nodiscard]] SourceId attach(Source& source);
  /// Watches `descriptor` for reading and writing, edge-triggered, on behalf of the source.
  [[nodiscard]] Status watch(SourceId source, int descriptor);
  /// Unregisters the source, which is never called again. The caller must then close the source's descriptor, if any.
  void detach(SourceId source);
  /// Calls on_stall() whenever the loop has stood still for long, before the overdue timers fire. A source whose input
  /// is read by another thread can then fetch it, so that no timer mistakes the loop's silence for a client's.
  void watch_stalls(SourceId source);
  /// The source, or null if it was detached.
  [[nodiscard]] Source* find(SourceId source) const;
  /// Calls on_ready(readable) in the next loop iteration. A source uses this if it left some of its input unread.
  void request_ready(SourceId source);
  /// Calls on_iteration_end() after this iteration's deferred work. A request from inside on_iteration_end() is served
  /// in the next iteration at the latest.
  void request_flush(SourceId source);
  /// Like request_flush(), but the call comes after those that request_flush() has asked for.
  void request_last_flush(SourceId source);

  [[nodiscard]] Watchdog& watchdog();
  /// How often post() had to wake the loop.
  [[nodiscard]] std::uint64_t wakeups() const;

 private:
  struct State;
  explicit EventLoop(std::unique_ptr<State> state);
  std::unique_ptr<State> state_;
};

}  // namespace quorate::posix
