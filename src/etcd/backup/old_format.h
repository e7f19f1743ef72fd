#pragma once
// Reads etcd's store in a backup before release 0.5. It is an etcd snapshot file.

#include "backup/storage/old_backup.h"

namespace quorate::etcd {

[[nodiscard]] quorate::backup::OldFormat old_backup_format();

}  // namespace quorate::etcd
