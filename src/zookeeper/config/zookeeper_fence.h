#pragma once
// A file that makes ZooKeeper refuse a dataDir in which Quorate has the data. Without it ZooKeeper serves an empty
// tree, or the tree as of the import (docs/internals/design/backups.md#fenced-data-directories).
//
// Invariant: ZooKeeper's own files are never changed. Blocking.

#include <string>
#include <string_view>

#include "base/result.h"
#include "zookeeper/config/settings.h"

namespace quorate::zookeeper {

/// The fence, in dataDir/version-2. ZooKeeper takes it for its newest log, so it never purges it, and must read it.
inline constexpr std::string_view kFenceLog = "log.7fffffffffffffff";

/// Fences the dataDir of zoo.cfg, if the member's `data_dir` is in it. If the fence is new, returns a text for the
/// operator with the way back; otherwise an empty one.
[[nodiscard]] Result<std::string> fence_zookeeper(const ZookeeperSettings& zookeeper, const std::string& data_dir);

}  // namespace quorate::zookeeper
