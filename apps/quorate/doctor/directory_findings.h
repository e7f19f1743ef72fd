#pragma once
// Everything that `quorate doctor --data-dir` finds wrong with members that do not run. Pure.

#include <string>
#include <vector>

#include "doctor/finding.h"
#include "server/data/stopped_directory.h"

namespace quorate {

/// The most urgent first. Directories of one cluster are compared with each other.
[[nodiscard]] std::vector<Finding> examine_directories(const std::vector<server::StoppedDirectory>& directories);

/// A table with the member that owns each directory, and how far its log goes.
[[nodiscard]] std::string describe_directories(const std::vector<server::StoppedDirectory>& directories);

}  // namespace quorate
