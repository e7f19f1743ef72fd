#pragma once
// `quorate snapshot save|status|restore`: backs up a running cluster, describes a backup, and restores it into a new
// cluster.

#include <span>
#include <string>

namespace quorate {

/// Exit codes: 0 done, 1 failed, 2 wrong flags.
int snapshot_command(std::span<const std::string> args);

}  // namespace quorate
