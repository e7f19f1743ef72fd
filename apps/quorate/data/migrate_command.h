#pragma once
// `quorate migrate etcd`: follows a running etcd, and switches to its standby. See docs/etcd/moving-from-etcd.md.

#include <span>
#include <string>

namespace quorate::follow {

/// Runs `quorate migrate`, and returns its exit code. The part for ZooKeeper is in data/live_migration.h.
[[nodiscard]] int migrate_command(std::span<const std::string> args);

}  // namespace quorate::follow
