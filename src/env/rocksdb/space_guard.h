#pragma once
// Keeps compactions from filling the disk. A compaction that fails loses nothing, and is retried. A flush that fails
// stops the node. The size of a compaction's output is not known in advance, so its writes fail just before the disk is
// full. Without a free inode, flushes and compactions wait.
//
// Used by store.cc only.

#include <cstdint>
#include <memory>

#include <rocksdb/env.h>

#include "env/posix/inode_wait.h"

namespace quorate::env {

/// An environment in which the writes of a compaction fail with NoSpace while less than `min_free_bytes` are free. It
/// must outlive the database, and `inodes` must outlive it.
[[nodiscard]] std::unique_ptr<rocksdb::Env> make_space_guard(std::uint64_t min_free_bytes,
                                                             const posix::InodeWait& inodes);

}  // namespace quorate::env
