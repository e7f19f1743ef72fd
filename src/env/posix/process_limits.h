#pragma once
// The cores, memory and file descriptors that this process may use.

#include <cstdint>
#include <optional>
#include <string>

#include "base/time.h"

namespace quorate::posix {

/// The cores in the process's affinity mask, or the CPU quota of its cgroup or of an ancestor (version 1 or 2) if that
/// is less. `root` is put before the paths in /proc and /sys.
[[nodiscard]] double allowed_cores(const std::string& root = "");
/// allowed_cores(), rounded down, but at least 1.
[[nodiscard]] std::uint32_t usable_cores(const std::string& root = "");
/// For how long the cores in the process's affinity mask have been idle, or have waited for a disk, in sum.
[[nodiscard]] std::optional<Duration> idle_cpu_time(const std::string& root = "");
/// The smallest memory limit of the process's cgroup and its ancestors, if any has one.
[[nodiscard]] std::optional<std::uint64_t> cgroup_memory_bytes(const std::string& root = "");
/// The machine's physical memory, or 0 if it is unknown.
[[nodiscard]] std::uint64_t machine_memory_bytes();
/// The process's resident memory without mapped files, or 0 if it is unknown.
[[nodiscard]] std::uint64_t anonymous_memory_bytes();

/// The soft limit of open descriptors.
[[nodiscard]] int descriptor_limit();
/// Raises the soft limit to the hard limit, if the system allows it.
void raise_descriptor_limit();

}  // namespace quorate::posix
