#pragma once
// Everything that `quorate doctor --data-dir` finds wrong with members that do not run. Pure.

#include <string>
#include <vector>

#include "doctor/finding.h"
#include "server/data/stopped_directory.h"

namespace quorate {

/// The most urgent first. Directories of one cluster are compared with each other.
[[nodiscard]] std::vector<Finding> examine_directories(const std::vector<server::StoppedDirectory>& directories);

/// A table: whose directories they are, and how far their logs go.
[[nodiscard]] std::string describe_directories(const std::vector<server::StoppedDirectory>& directories);

}  // namespace quorate
