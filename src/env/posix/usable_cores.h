#pragma once
// The number of cores that this process can keep busy.

#include <cstdint>
#include <string>

namespace quorate::posix {

/// The cores in the process's affinity mask, or the CPU quota of its cgroup or of an ancestor (version 1 or 2) if that
/// is less, rounded down. At least 1. `root` is put before the paths in /proc and /sys.
[[nodiscard]] std::uint32_t usable_cores(const std::string& root = "");

}  // namespace quorate::posix
