#pragma once
// `quorate snapshot save|status|restore`: backs up a running cluster, describes a backup, and restores it into a new
// cluster.

#include <span>
#include <string>

namespace quorate {

/// Runs `quorate snapshot`. Exit codes: 0 success, 1 failure, 2 usage error.
int snapshot_command(std::span<const std::string> args);

}  // namespace quorate
