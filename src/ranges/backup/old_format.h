#pragma once
// Reads a key space in a backup before release 0.5. Format: docs/internals/formats/backup.md.

#include "backup/storage/old_backup.h"

namespace quorate::ranges {

[[nodiscard]] backup::OldFormat old_backup_format();

}  // namespace quorate::ranges
