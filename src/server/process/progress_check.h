#pragma once
// Tells a process that is slow from one that hangs, by comparing samples of what it has done. Pure.

#include <cstdint>
#include <optional>

#include "base/time.h"

namespace quorate::server {

/// Counters of a process. Only their changes matter.
struct ActivitySample {
  /// Rises several times a second while the event loop is healthy. None: the main thread is outside the loop.
  std::optional<std::uint64_t> loop_heartbeats;
  /// Read and written: in the loop by the main thread, and outside it by all threads. None: the kernel does not tell.
  std::optional<std::uint64_t> io_bytes;
  Duration main_thread_cpu{};
};

class ProgressCheck {
 public:
  /// Outside the loop, the main thread may use `max_cpu_without_io` before it counts as being in an endless loop.
  explicit ProgressCheck(Duration max_cpu_without_io) : max_cpu_without_io_(max_cpu_without_io) {}

  /// True if the process has made progress since the previous sample.
  [[nodiscard]] bool has_progressed(const ActivitySample& sample);

 private:
  Duration max_cpu_without_io_;
  ActivitySample previous_;
  Duration cpu_at_last_io_{};
};

}  // namespace quorate::server
