#include "env/posix/watchdog.h"

#include <algorithm>

#include <pthread.h>

#include "env/posix/read_clock.h"

namespace quorate::posix {
namespace {

/// A loop that uses less than 1/kMinShareOfCpu of a CPU is mostly waiting, for example for a slow disk.
constexpr int kMinShareOfCpu = 50;

}  // namespace

Watchdog::~Watchdog() {
  const std::lock_guard lock(mutex_);
  is_stopping_ = true;
  wake_.notify_one();
}

Watchdog::Registration Watchdog::add(env::Stream& stream, const env::Keepalive& keepalive) {
  if (thread_ == nullptr) {
    clockid_t cpu_clock{};
    ::pthread_getcpuclockid(::pthread_self(), &cpu_clock);
    thread_ = std::make_unique<WorkerThread>("watchdog");
    thread_->add([this, cpu_clock] { run(cpu_clock); });
  }
  const std::lock_guard lock(mutex_);
  const auto entry = entries_.insert(entries_.end(), {stream, keepalive});
  wake_.notify_one();
  return {&stream, [this, entry](void*) {
            const std::lock_guard held(mutex_);
            entries_.erase(entry);
          }};
}

void Watchdog::run(clockid_t cpu_clock) {
  std::unique_lock lock(mutex_);
  while (!is_stopping_) {
    if (entries_.empty()) {
      wake_.wait(lock);
      continue;
    }
    const Duration cpu_before = read_clock(cpu_clock);
    const Duration interval = entries_.front().keepalive.interval;
    wake_.wait_for(lock, interval);
    const Instant now = monotonic_now();
    const Duration busy = now - std::min(now, began_.load(std::memory_order_relaxed));
    if (busy == Duration() || read_clock(cpu_clock) - cpu_before < interval / kMinShareOfCpu) {
      continue;
    }
    for (const auto& [stream, keepalive] : entries_) {
      if (busy >= keepalive.interval / 2 && busy < keepalive.limit) {
        stream.send_now(keepalive.frame);
      }
    }
  }
}

}  // namespace quorate::posix
