#pragma once
// `quorate migrate zookeeper`: live migration from a running ZooKeeper ensemble. See docs/zookeeper/migration.md.

#include "server/command_line/command_line.h"

namespace quorate {

/// Adds `zookeeper` and its verbs to `migrate`.
[[nodiscard]] CommandAction add_zookeeper_migration(CLI::App& migrate);

}  // namespace quorate
