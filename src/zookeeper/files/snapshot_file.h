#pragma once
// Reads a snapshot of a ZooKeeper server from the disk, also a compressed one (zookeeper.snapshot.compression.method).
//
// As in ZooKeeper, the end of the file's name says how it is compressed: `.gz`, `.snappy` or not at all.
// Invariant: only a small part of the file is in memory at a time. Blocks; for commands, not for a node's loop.

#include <string>

#include "base/result.h"
#include "zookeeper/files/format/snapshot.h"

namespace quorate::zookeeper {

/// Errors: io if the file cannot be opened; corrupt if it is damaged or incomplete. Their texts do not name the file.
[[nodiscard]] Status read_zookeeper_snapshot(const std::string& path, files::ServerState& state);

}  // namespace quorate::zookeeper
