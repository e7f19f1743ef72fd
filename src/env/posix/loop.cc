#include "env/posix/loop.h"

#include <algorithm>
#include <array>
#include <atomic>
#include <cerrno>
#include <climits>
#include <cstring>
#include <optional>
#include <string>
#include <vector>

#include <sys/epoll.h>
#include <sys/eventfd.h>
#include <unistd.h>

#include "base/assert.h"
#include "env/posix/descriptor.h"
#include "env/posix/process_limits.h"
#include "env/posix/read_clock.h"
#include "env/posix/task_queue.h"
#include "env/posix/timer_heap.h"
#include "env/posix/watchdog.h"

namespace quorate::posix {
namespace {

constexpr int kEventsPerWait = 256;
constexpr SourceId kWakeSource = 0;  // no attached source has this id
constexpr std::uint32_t kNoSlot = 0xFFFFFFFF;
constexpr Duration kForever = Duration::max();
// If a timer is overdue by more than this, the process is assumed to have been suspended.
constexpr Duration kSuspended = std::chrono::milliseconds(10);
// If a timer is overdue by more than this, sources get on_stall(). That may block, so a busy loop must not cause it.
constexpr Duration kStalled = std::chrono::milliseconds(250);
// After timers have run for this long, the sockets are read before more timers fire.
constexpr Duration kLongTimers = std::chrono::milliseconds(50);
// The longest time for which an iteration refills drained streams. New requests wait meanwhile.
constexpr Duration kLongRefill = std::chrono::milliseconds(10);

/// An entry in the loop's table of attached sources.
struct Slot {
  Source* source = nullptr;
  std::uint32_t use = 0;  // incremented by each attach and detach, so it is odd while a source is attached
  std::uint32_t next_free = kNoSlot;
};

SourceId id_of(std::uint32_t slot, std::uint32_t use) { return static_cast<SourceId>(use) << 32 | slot; }

#if defined(__GLIBC__) && __GLIBC_MINOR__ < 35  // such as conda-forge's, and that of RHEL 9
int epoll_pwait2(int epoll, epoll_event* events, int count, const timespec* timeout, std::nullptr_t /*signals*/) {
  constexpr long kSystemCall = 441;  // on amd64 and arm64; the kernel's headers may be too old to have it
  return static_cast<int>(::syscall(kSystemCall, epoll, events, count, timeout, nullptr, 0));
}
#endif

/// epoll_wait with the finest timeout resolution that the kernel supports. Rounds up, so that a timer never fires
/// early.
int wait_for_events(int epoll, epoll_event* events, Duration timeout) {
  static std::atomic<bool> has_fine_timeout{true};
  if (timeout == Duration::zero() || timeout == kForever) {
    return ::epoll_wait(epoll, events, kEventsPerWait, timeout == kForever ? -1 : 0);
  }
  if (has_fine_timeout.load(std::memory_order_relaxed)) {
    const auto seconds = std::chrono::duration_cast<std::chrono::seconds>(timeout);
    timespec limit{};
    limit.tv_sec = seconds.count();
    limit.tv_nsec = (timeout - seconds).count();
    const int count = epoll_pwait2(epoll, events, kEventsPerWait, &limit, nullptr);
    if (count >= 0 || errno == EINTR) {
      return count;
    }
    // The kernel is older than 5.11, or a seccomp profile is. Such a profile may choose any error; most choose EPERM.
    has_fine_timeout.store(false, std::memory_order_relaxed);
  }
  const auto millis = std::chrono::ceil<std::chrono::milliseconds>(timeout).count();
  return ::epoll_wait(epoll, events, kEventsPerWait, static_cast<int>(std::min<std::int64_t>(millis, INT_MAX)));
}

}  // namespace

struct EventLoop::State {
  State(int epoll_descriptor, std::shared_ptr<TaskQueue> box) : epoll(epoll_descriptor), task_queue(std::move(box)) {}
  State(const State&) = delete;
  State& operator=(const State&) = delete;
  ~State() {
    task_queue->close();
    close_owned_descriptor(epoll);
  }

  void wait(Duration longest);
  void dispatch();
  void run_requested();
  void run_posted();
  void fire_timers(Instant now);
  void end_iteration();
  void refill_streams(Instant iteration_began);
  void run_deferred();
  void write_streams();
  [[nodiscard]] bool has_work() const {
    const bool has_callbacks = !requested.empty() || !deferred.empty();
    const bool has_output = !flushes.empty() || !last_flushes.empty();
    return has_callbacks || has_output || stopping.load(std::memory_order_relaxed);
  }
  [[nodiscard]] Source* find(SourceId id) const {
    const auto slot = static_cast<std::uint32_t>(id);
    return slot < slots.size() && slots[slot].use == id >> 32 ? slots[slot].source : nullptr;
  }

  const int epoll;
  const std::shared_ptr<TaskQueue> task_queue;
  std::atomic<bool> stopping{false};
  Watchdog watchdog;
  TimerHeap timers;
  std::vector<Slot> slots;
  std::uint32_t free_slot = kNoSlot;
  std::array<epoll_event, kEventsPerWait> events;
  int event_count = 0;
  std::vector<Callback<>> deferred;
  std::vector<SourceId> requested, requested_now;  // sources that called request_ready()
  std::vector<SourceId> flushes, flushes_now;      // sources that requested on_iteration_end()
  std::vector<SourceId> last_flushes;
  std::vector<SourceId> stall_watchers;
  std::vector<std::function<void()>> posted_now;
};

Result<std::unique_ptr<EventLoop>> EventLoop::make() {
  const int epoll = ::epoll_create1(EPOLL_CLOEXEC);
  if (epoll < 0) {
    return fail(ErrorCode::io, std::string("cannot create an event loop: ") + std::strerror(errno));
  }
  const int wake = ::eventfd(0, EFD_CLOEXEC | EFD_NONBLOCK);
  epoll_event event{};
  event.events = EPOLLIN | EPOLLET;
  event.data.u64 = kWakeSource;
  if (wake < 0 || ::epoll_ctl(epoll, EPOLL_CTL_ADD, wake, &event) != 0) {
    const std::string reason = std::strerror(errno);
    ::close(epoll);
    if (wake >= 0) {
      ::close(wake);
    }
    return fail(ErrorCode::io, "cannot create an event loop: " + reason);
  }
  auto state = std::make_unique<State>(own_descriptor(epoll), std::make_shared<TaskQueue>(own_descriptor(wake)));
  return std::unique_ptr<EventLoop>(new EventLoop(std::move(state)));
}

EventLoop::EventLoop(std::unique_ptr<State> state) : state_(std::move(state)) {}
EventLoop::~EventLoop() = default;

void EventLoop::run() {
  while (!state_->stopping.load(std::memory_order_acquire)) {
    run_once(kForever);
  }
  state_->stopping.store(false, std::memory_order_relaxed);
}

void EventLoop::run_once(Duration longest) {
  State& state = *state_;
  state.wait(longest);
  const Instant began = now();
  state.watchdog.begin_iteration(began);
  state.dispatch();
  state.run_requested();
  state.run_posted();
  if (!state.timers.empty()) {
    const Duration overdue = now() - state.timers.earliest();
    if (overdue > kSuspended) {
      // The process was suspended, and events may have arrived since epoll_wait returned. Read the sockets before
      // firing timers. Otherwise the node would close connections as idle although their bytes have arrived.
      state.wait(Duration::zero());
      state.dispatch();
    }
    for (std::size_t i = 0; overdue > kStalled && i < state.stall_watchers.size(); ++i) {
      if (Source* const source = find(state.stall_watchers[i])) {
        source->on_stall();
      }
    }
    state.fire_timers(began);  // a timer that this iteration arms for now() fires only after the iteration's writes
  }
  state.end_iteration();
  state.refill_streams(began);
  state.watchdog.end_iteration();
}

void EventLoop::stop() noexcept {
  state_->stopping.store(true, std::memory_order_release);
  state_->task_queue->wake();
}

void EventLoop::State::wait(Duration longest) {
  Duration timeout = has_work() ? Duration::zero() : longest;
  if (timeout > Duration::zero() && !timers.empty()) {
    timeout = std::clamp(timers.earliest() - monotonic_now(), Duration::zero(), timeout);
  }
  if (timeout > Duration::zero() && !task_queue->begin_sleep()) {
    timeout = Duration::zero();
  }
  event_count = wait_for_events(epoll, events.data(), timeout);
  task_queue->end_sleep();
  if (event_count < 0) {
    QUORATE_ASSERT(errno == EINTR, "epoll_wait works", errno);
    event_count = 0;
  }
}

void EventLoop::State::dispatch() {
  for (int i = 0; i < event_count; ++i) {
    const epoll_event& event = events[static_cast<std::size_t>(i)];
    Source* source = event.data.u64 == kWakeSource ? nullptr : find(event.data.u64);
    if (source != nullptr) {  // null if an earlier event of this loop iteration detached the source
      source->on_ready(Readiness{.readable = (event.events & EPOLLIN) != 0,
                                 .writable = (event.events & EPOLLOUT) != 0,
                                 .hung_up = (event.events & (EPOLLHUP | EPOLLERR | EPOLLRDHUP)) != 0});
    }
  }
}

void EventLoop::State::run_requested() {
  requested_now.swap(requested);
  for (const SourceId id : requested_now) {
    if (Source* source = find(id); source != nullptr) {
      source->on_ready(Readiness{.readable = true});
    }
  }
  requested_now.clear();
}

void EventLoop::State::run_posted() {
  if (!task_queue->filled()) {
    return;
  }
  task_queue->take(posted_now);
  for (std::function<void()>& work : posted_now) {
    work();
  }
  posted_now.clear();
}

void EventLoop::State::fire_timers(Instant now) {
  // Timers that are armed by the fired ones wait for the next loop iteration, even if they are already due.
  const std::uint64_t mark = timers.mark();
  std::optional<Instant> until;
  while (const Callback<> fired = timers.take_due(now, mark)) {
    until = until ? until : monotonic_now() + kLongTimers;
    fired();
    if (monotonic_now() > *until) {
      // The timers have run for too long. Read the sockets before firing more, or an election timer could fire while
      // the leader's messages are unread.
      return;
    }
  }
}

void EventLoop::State::end_iteration() {
  run_deferred();
  write_streams();
}

/// The owner of a stream sends a bounded part of its backlog, and defers the next part when the stream has drained.
/// A busy loop has few iterations with large batches of requests. With one part per iteration, a watch would fall ever
/// further behind the writes. So output gets as much time as the rest of the iteration took.
void EventLoop::State::refill_streams(Instant iteration_began) {
  if (deferred.empty()) {
    return;
  }
  const Instant now = monotonic_now();
  const Instant until = now + std::min(now - iteration_began, kLongRefill);
  do {
    end_iteration();
  } while (!deferred.empty() && monotonic_now() < until);
}

void EventLoop::State::run_deferred() {
  for (std::size_t i = 0; i < deferred.size(); ++i) {  // the deferred work may append to this list
    const Callback<> work = deferred[i];
    work();
  }
  deferred.clear();
}

void EventLoop::State::write_streams() {
  flushes_now.swap(flushes);
  flushes_now.insert(flushes_now.end(), last_flushes.begin(), last_flushes.end());
  last_flushes.clear();
  for (const SourceId id : flushes_now) {
    if (Source* source = find(id); source != nullptr) {
      source->on_iteration_end();
    }
  }
  flushes_now.clear();
}

env::TimerId EventLoop::arm(Instant deadline, Callback<> fired) { return state_->timers.arm(deadline, fired); }
void EventLoop::cancel(env::TimerId timer) { state_->timers.cancel(timer); }
void EventLoop::defer(Callback<> work) { state_->deferred.push_back(work); }
void EventLoop::post(std::function<void()> work) { state_->task_queue->post(std::move(work)); }
std::shared_ptr<TaskRunner> EventLoop::shared_task_runner() const { return state_->task_queue; }

std::optional<env::CpuTimes> EventLoop::cpu_times() const {
  const std::optional<Duration> idle = idle_cpu_time();
  if (!idle) {
    return std::nullopt;
  }
  return env::CpuTimes{.cores = allowed_cores(),
                       .idle = *idle,
                       .process = read_clock(CLOCK_PROCESS_CPUTIME_ID),
                       .loop = read_clock(CLOCK_THREAD_CPUTIME_ID)};
}

Instant EventLoop::now() const { return monotonic_now(); }

WallTime EventLoop::wall() const {
  timespec at{};
  ::clock_gettime(CLOCK_REALTIME, &at);
  return WallTime{static_cast<std::int64_t>(at.tv_sec) * 1000 + at.tv_nsec / 1'000'000};
}

SourceId EventLoop::attach(Source& source) {
  State& state = *state_;
  std::uint32_t slot = state.free_slot;
  if (slot == kNoSlot) {
    slot = static_cast<std::uint32_t>(state.slots.size());
    state.slots.emplace_back();
  } else {
    state.free_slot = state.slots[slot].next_free;
  }
  state.slots[slot].source = &source;
  return id_of(slot, ++state.slots[slot].use);
}

Status EventLoop::watch(SourceId source, int descriptor) {
  epoll_event event{};
  event.events = EPOLLIN | EPOLLOUT | EPOLLRDHUP | EPOLLET;
  event.data.u64 = source;
  if (::epoll_ctl(state_->epoll, EPOLL_CTL_ADD, descriptor, &event) != 0) {
    return fail(ErrorCode::io, std::string("cannot watch a socket: ") + std::strerror(errno));
  }
  return {};
}

void EventLoop::detach(SourceId source) {
  if (find(source) == nullptr) {
    return;
  }
  const auto slot = static_cast<std::uint32_t>(source);
  state_->slots[slot].source = nullptr;
  ++state_->slots[slot].use;
  state_->slots[slot].next_free = state_->free_slot;
  state_->free_slot = slot;
  std::erase(state_->stall_watchers, source);
}

void EventLoop::watch_stalls(SourceId source) { state_->stall_watchers.push_back(source); }

Source* EventLoop::find(SourceId source) const { return state_->find(source); }
void EventLoop::request_ready(SourceId source) { state_->requested.push_back(source); }
void EventLoop::request_flush(SourceId source) { state_->flushes.push_back(source); }
void EventLoop::request_last_flush(SourceId source) { state_->last_flushes.push_back(source); }

Watchdog& EventLoop::watchdog() { return state_->watchdog; }
std::uint64_t EventLoop::wakeups() const { return state_->task_queue->wakeups(); }

}  // namespace quorate::posix
