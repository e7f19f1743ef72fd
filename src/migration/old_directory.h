#pragma once
// Converts the data directory of an earlier release to the formats that the rest of the program reads.
//
// Invariants:
//   1. The identity file changes last. So a migration that was interrupted is repeated, and each step is idempotent.
//   2. The log and the records stay as they are. Each entry says by which rules it is applied, and the cluster version
//      rises through the log.
// Blocking. Formats: docs/internals/formats/data_directory.md.

#include <optional>
#include <string>

#include "base/result.h"
#include "env/posix/data_directory.h"

namespace quorate::migration {

struct OldDirectory {
  std::string release;  ///< the release that used it last, as far as its files tell: "0.4 or earlier", "0.5 to 0.8"
};

/// Returns nullopt unless the directory needs a migration. Changes nothing. Errors as for posix::DataDirectory::look().
[[nodiscard]] Result<std::optional<OldDirectory>> look(const std::string& path);

/// Migrates the directory, if it needs that. Releases before kOldestRelease refuse it from then on, so ask the other
/// members first (peers.h). Fails with ErrorCode::busy if a process uses it. `founders` is stored if the identity file
/// is too old to list any members.
[[nodiscard]] Status migrate(const std::string& path, const posix::DataOrigin& founders = {});

}  // namespace quorate::migration
