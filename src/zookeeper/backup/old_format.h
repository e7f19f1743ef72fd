#pragma once
// Reads the tree in a backup before release 0.5. It is a ZooKeeper snapshot file.

#include "backup/storage/old_backup.h"

namespace quorate::zookeeper {

[[nodiscard]] backup::OldFormat old_backup_format();

}  // namespace quorate::zookeeper
