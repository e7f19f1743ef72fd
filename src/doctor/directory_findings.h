#pragma once
// The `quorate doctor --data-dir` checks for stopped members. No I/O.

#include <string>
#include <vector>

#include "doctor/diagnosis/health_rules.h"
#include "server/data/stopped_directory.h"

namespace quorate::doctor {

/// Checks each data directory, and compares them with each other. Returns the problems found, most urgent first.
[[nodiscard]] std::vector<Finding> examine_directories(const std::vector<server::StoppedDirectory>& directories);

/// A table with each directory's member and last log entry.
[[nodiscard]] std::string describe_directories(const std::vector<server::StoppedDirectory>& directories);

}  // namespace quorate::doctor
