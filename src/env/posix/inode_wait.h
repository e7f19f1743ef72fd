#pragma once
// Lets a background thread wait for a free inode. Unlike a failed write, a failed creation of a file has changed
// nothing, so it is safe to retry. Meanwhile the node refuses writes (group/conditions/disk_reserve.h).
//
// Thread-safe. Its owner must disable it before joining the threads that use it.

#include <atomic>
#include <chrono>
#include <thread>

namespace quorate::posix {

class InodeWait {
 public:
  void set_enabled(bool is_enabled) { is_enabled_ = is_enabled; }

  /// Call it after a creation has failed with ENOSPC. Sleeps and returns true if the caller should try again.
  [[nodiscard]] bool wait() const {
    if (!is_enabled_) {
      return false;
    }
    std::this_thread::sleep_for(std::chrono::milliseconds(100));
    return true;
  }

 private:
  std::atomic<bool> is_enabled_ = false;
};

}  // namespace quorate::posix
