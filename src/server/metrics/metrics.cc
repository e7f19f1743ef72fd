#include "server/metrics/metrics.h"

#include <chrono>
#include <filesystem>

#include <malloc.h>
#include <sys/resource.h>

#include "server/metrics/load_report.h"
#include "server/metrics/open_descriptors.h"

namespace quorate::server {
namespace {

/// The process start time, in seconds since the Unix epoch.
const double kStarted = std::chrono::duration<double>(std::chrono::system_clock::now().time_since_epoch()).count();

}  // namespace

void Metrics::add_process() {
  const ProcessUsage use = ProcessUsage::read();
  const std::uint64_t descriptors = count_open_descriptors();
  rlimit limit{};
  ::getrlimit(RLIMIT_NOFILE, &limit);
  gauge("process_resident_memory_bytes", "Resident memory size in bytes.", static_cast<double>(use.resident_bytes));
  gauge("process_virtual_memory_bytes", "Virtual memory size in bytes.", static_cast<double>(use.virtual_bytes));
  counter("process_cpu_seconds_total", "Total user and system CPU time spent in seconds.",
          std::chrono::duration<double>(use.cpu).count());
  std::error_code ignored;
  const auto threads = std::distance(std::filesystem::directory_iterator("/proc/self/task", ignored), {});
  const struct mallinfo2 heap = ::mallinfo2();
  rlimit address_space{};
  ::getrlimit(RLIMIT_AS, &address_space);
  gauge("process_virtual_memory_max_bytes", "Maximum amount of virtual memory available in bytes.",
        static_cast<double>(address_space.rlim_cur));
  gauge("process_open_fds", "Number of open file descriptors.", static_cast<double>(descriptors));
  gauge("os_fd_used", "The number of used file descriptors.", static_cast<double>(descriptors));
  gauge("os_fd_limit", "The file descriptor limit.", static_cast<double>(limit.rlim_cur));
  gauge("go_threads", "Number of OS threads.", static_cast<double>(threads));
  gauge("go_memstats_alloc_bytes", "Number of bytes allocated in heap and currently in use.",
        static_cast<double>(heap.uordblks + heap.hblkhd));
  gauge("go_memstats_heap_alloc_bytes", "Number of heap bytes allocated and currently in use.",
        static_cast<double>(heap.uordblks + heap.hblkhd));
  gauge("go_memstats_heap_idle_bytes", "Number of heap bytes waiting to be used.", static_cast<double>(heap.fordblks));
  gauge("go_memstats_heap_sys_bytes", "Number of heap bytes obtained from system.",
        static_cast<double>(heap.arena + heap.hblkhd));
  gauge("process_max_fds", "Maximum number of open file descriptors.", static_cast<double>(limit.rlim_cur));
  gauge("process_start_time_seconds", "Start time of the process since unix epoch in seconds.", kStarted);
}

}  // namespace quorate::server
