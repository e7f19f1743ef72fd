#pragma once
// `quorate backup create`: one backup, and then the upkeep. Blocking.

#include "backup/run/environment.h"

namespace quorate::backup {

/// If the repository is full, deletes what has expired, and tries again. After other failures it deletes nothing.
[[nodiscard]] Status take_single_backup(Environment& env, ObjectStore& store, const BackupSettings& settings);

}  // namespace quorate::backup
