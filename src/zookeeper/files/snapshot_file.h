#pragma once
// Reads a ZooKeeper snapshot file from disk. It may be compressed (zookeeper.snapshot.compression.method).
//
// As in ZooKeeper, the file extension selects the compression: `.gz`, `.snappy` or none.
// Invariant: only a small part of the file is in memory at a time. Blocking; for CLI commands, not for a node's loop.

#include <string>

#include "base/result.h"
#include "zookeeper/files/format/snapshot.h"

namespace quorate::zookeeper {

/// Fails with `invalid` if the process has little memory left. A small compressed or sparse file can hold a huge tree.
[[nodiscard]] Status check_memory_for_tree();

/// Loads a snapshot file into `state`. Fails with `io` if it cannot be opened, with `corrupt` if it is damaged or
/// incomplete, and as check_memory_for_tree() does. The caller adds the file name.
[[nodiscard]] Status read_zookeeper_snapshot(const std::string& path, files::ServerState& state);

}  // namespace quorate::zookeeper
