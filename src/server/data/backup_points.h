#pragma once
// The file `backup_points` of a data directory. It carries the last restorable point of each service over a graceful
// restart, so that a rolling restart does not hide an overdue backup.
//
// Invariant: the file is read once. After a crash, a member thus knows no point rather than an old one.
// Blocking. Format: docs/internals/formats/data_directory.md.

#include <cstdint>
#include <string>
#include <vector>

#include "base/ids.h"
#include "base/result.h"

namespace quorate::server {

/// See health::BackupStatus.
struct BackupPoint {
  std::string service{};
  std::int64_t restorable_ms = 0;
  std::int64_t max_age_ms = 0;
};

/// Writes no file if there are no points.
[[nodiscard]] Status save_backup_points(const std::string& data_dir, ClusterId cluster,
                                        std::vector<BackupPoint> points);
/// Reads and deletes the file. Empty if it is missing or damaged, or was written for another cluster.
[[nodiscard]] std::vector<BackupPoint> take_backup_points(const std::string& data_dir, ClusterId cluster);

}  // namespace quorate::server
