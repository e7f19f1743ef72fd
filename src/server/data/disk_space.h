#pragma once
// Measures the free disk space of a data directory.

#include <string>

#include <sys/statvfs.h>

#include "node/health/report.h"

namespace quorate::server {

/// The space available to this process on the data or the WAL file system, whichever has less. Local file systems serve
/// statvfs from memory, so this does not block the loop.
[[nodiscard]] inline health::DiskReport disk_space_of(const std::string& data_dir) {
  health::DiskReport min;
  for (const std::string& path : {data_dir, data_dir + "/log"}) {  // --wal-dir may be on another disk
    struct statvfs found{};
    if (::statvfs(path.c_str(), &found) != 0) {
      continue;
    }
    const health::DiskReport space{.free_bytes = found.f_bavail * found.f_frsize,
                                   .total_bytes = found.f_blocks * found.f_frsize};
    if (min.total_bytes == 0 || space.free_bytes < min.free_bytes) {
      min = space;
    }
  }
  return min;
}

}  // namespace quorate::server
