#include "server/process/progress_check.h"

#include <utility>

namespace quorate::server {

bool ProgressCheck::has_progressed(const ActivitySample& sample) {
  const ActivitySample previous = std::exchange(previous_, sample);
  if (sample.loop_heartbeats != previous.loop_heartbeats || sample.io_bytes != previous.io_bytes) {
    cpu_at_last_io_ = sample.main_thread_cpu;
    return true;
  }
  if (sample.loop_heartbeats) {
    return false;  // the loop computes only in bounded slices
  }
  // A thread also uses CPU time while it polls for its peers, and within one long read or sync of a slow disk.
  const bool has_run = sample.main_thread_cpu != previous.main_thread_cpu;
  return has_run && (!sample.io_bytes || sample.main_thread_cpu - cpu_at_last_io_ <= max_cpu_without_io_);
}

}  // namespace quorate::server
