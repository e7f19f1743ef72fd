#include "env/posix/usable_cores.h"

#include <algorithm>
#include <fstream>

#include <sched.h>
#include <unistd.h>

namespace quorate::posix {
namespace {

/// The quota of the cgroup in `folder`, in cores; INT64_MAX if it has none.
std::int64_t quota_of_cgroup(const std::string& folder) {
  std::int64_t quota = 0;
  std::int64_t period = 0;
  if (std::ifstream version_2(folder + "/cpu.max"); version_2) {
    version_2 >> quota >> period;  // fails for "max"
  } else {
    std::ifstream(folder + "/cpu.cfs_quota_us") >> quota;
    std::ifstream(folder + "/cpu.cfs_period_us") >> period;
  }
  return quota > 0 && period > 0 ? quota / period : INT64_MAX;
}

}  // namespace

std::uint32_t usable_cores(const std::string& root) {
  cpu_set_t mask;
  std::int64_t cores =
      ::sched_getaffinity(0, sizeof mask, &mask) == 0 ? CPU_COUNT(&mask) : ::sysconf(_SC_NPROCESSORS_ONLN);
  std::ifstream groups(root + "/proc/self/cgroup");
  // A line is "0::PATH" in version 2, and "ID:CONTROLLERS:PATH" in version 1.
  for (std::string id, controllers, path;
       std::getline(groups, id, ':') && std::getline(groups, controllers, ':') && std::getline(groups, path);) {
    if (!controllers.empty() && !("," + controllers + ",").contains(",cpu,")) {
      continue;
    }
    const std::string mount = root + (controllers.empty() ? "/sys/fs/cgroup" : "/sys/fs/cgroup/cpu");
    for (path += '/'; path.contains('/');) {
      path.resize(path.rfind('/'));
      cores = std::min(cores, quota_of_cgroup(mount + path));
    }
  }
  return static_cast<std::uint32_t>(std::max<std::int64_t>(cores, 1));
}

}  // namespace quorate::posix
