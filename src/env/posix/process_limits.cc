#include "env/posix/process_limits.h"

#include <algorithm>
#include <climits>
#include <cstdio>
#include <fstream>

#include <sched.h>
#include <sys/resource.h>
#include <unistd.h>

namespace quorate::posix {
namespace {

/// The quota of the cgroup in `folder`, in thousandths of a core; INT64_MAX if it has none.
std::int64_t quota_of_cgroup(const std::string& folder) {
  std::int64_t quota = 0;
  std::int64_t period = 0;
  if (std::ifstream version_2(folder + "/cpu.max"); version_2) {
    version_2 >> quota >> period;  // fails for "max"
  } else {
    std::ifstream(folder + "/cpu.cfs_quota_us") >> quota;
    std::ifstream(folder + "/cpu.cfs_period_us") >> period;
  }
  return quota > 0 && period > 0 ? std::max<std::int64_t>(quota * 1000 / period, 1) : INT64_MAX;
}

/// The memory limit of the cgroup in `folder`; INT64_MAX or nearly that if it has none. Above memory.high, the kernel
/// kills nothing, but throttles a process until it hardly runs.
std::int64_t memory_of_cgroup(const std::string& folder) {
  std::int64_t limit = INT64_MAX;
  for (const char* file : {"/memory.max", "/memory.high", "/memory.limit_in_bytes"}) {
    std::int64_t bytes = 0;
    std::ifstream(folder + file) >> bytes;  // fails for "max"
    limit = bytes > 0 ? std::min(limit, bytes) : limit;
  }
  return limit;
}

/// The minimum of `limit_of` over the process's cgroup and its ancestors.
std::int64_t cgroup_limit(const std::string& root, const std::string& controller,
                          std::int64_t (*limit_of)(const std::string& folder)) {
  std::int64_t limit = INT64_MAX;
  std::ifstream groups(root + "/proc/self/cgroup");
  // A line is "0::PATH" in version 2, and "ID:CONTROLLERS:PATH" in version 1.
  for (std::string id, controllers, path;
       std::getline(groups, id, ':') && std::getline(groups, controllers, ':') && std::getline(groups, path);) {
    if (!controllers.empty() && !("," + controllers + ",").contains("," + controller + ",")) {
      continue;
    }
    const std::string mount = root + (controllers.empty() ? "/sys/fs/cgroup" : "/sys/fs/cgroup/" + controller);
    for (path += '/'; path.contains('/');) {
      path.resize(path.rfind('/'));
      limit = std::min(limit, limit_of(mount + path));
    }
  }
  return limit;
}

}  // namespace

double allowed_cores(const std::string& root) {
  cpu_set_t mask;
  const std::int64_t cores =
      ::sched_getaffinity(0, sizeof mask, &mask) == 0 ? CPU_COUNT(&mask) : ::sysconf(_SC_NPROCESSORS_ONLN);
  const std::int64_t thousandths = 1000 * std::max<std::int64_t>(cores, 1);
  return static_cast<double>(std::min(thousandths, cgroup_limit(root, "cpu", quota_of_cgroup))) / 1000;
}

std::uint32_t usable_cores(const std::string& root) {
  return std::max(static_cast<std::uint32_t>(allowed_cores(root)), 1U);
}

std::optional<Duration> idle_cpu_time(const std::string& root) {
  cpu_set_t mask;
  const bool has_mask = ::sched_getaffinity(0, sizeof mask, &mask) == 0;
  std::ifstream stat(root + "/proc/stat");
  std::string line;
  if (!std::getline(stat, line)) {  // the first line has the sums of all cores
    return std::nullopt;
  }
  long long ticks = 0;
  unsigned core = 0;
  for (long long idle = 0, waiting = 0;
       std::getline(stat, line) &&
       std::sscanf(line.c_str(), "cpu%u %*d %*d %*d %lld %lld", &core, &idle, &waiting) == 3;) {
    if (!has_mask || CPU_ISSET(core, &mask)) {
      ticks += idle + waiting;
    }
  }
  // It may wrap around on a large machine that has run for years. That spoils one difference.
  const auto tick = static_cast<std::uint64_t>(Duration(std::chrono::seconds(1)).count() / ::sysconf(_SC_CLK_TCK));
  return Duration(static_cast<Duration::rep>(static_cast<std::uint64_t>(ticks) * tick % (std::uint64_t{1} << 62)));
}

std::optional<std::uint64_t> cgroup_memory_bytes(const std::string& root) {
  const std::int64_t bytes = cgroup_limit(root, "memory", memory_of_cgroup);
  return bytes < INT64_MAX / 2 ? std::optional(static_cast<std::uint64_t>(bytes)) : std::nullopt;
}

std::uint64_t machine_memory_bytes() {
  return static_cast<std::uint64_t>(std::max(::sysconf(_SC_PHYS_PAGES), 0L)) *
         static_cast<std::uint64_t>(::getpagesize());
}

std::uint64_t anonymous_memory_bytes() {
  std::uint64_t mapped = 0;
  std::uint64_t resident = 0;
  std::uint64_t of_files = 0;
  std::ifstream("/proc/self/statm") >> mapped >> resident >> of_files;
  return (resident - std::min(resident, of_files)) * static_cast<std::uint64_t>(::getpagesize());
}

int descriptor_limit() {
  rlimit limit{};
  return ::getrlimit(RLIMIT_NOFILE, &limit) == 0 ? static_cast<int>(std::min<rlim_t>(limit.rlim_cur, INT_MAX))
                                                 : INT_MAX;
}

void raise_descriptor_limit() {
  if (rlimit limit{}; ::getrlimit(RLIMIT_NOFILE, &limit) == 0) {
    limit.rlim_cur = limit.rlim_max;
    ::setrlimit(RLIMIT_NOFILE, &limit);
  }
}

}  // namespace quorate::posix
