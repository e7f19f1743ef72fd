#pragma once
// Paces RocksDB's flushes and compactions, and keeps them from saturating the disk, which would delay WAL syncs
// (docs/internals/design/storage.md#background-work).
//
// Invariant: they reach full speed before their backlog makes a writer wait.
// Used by store.cc only.

#include <functional>
#include <memory>

#include <rocksdb/options.h>

#include "env/rocksdb/throttle.h"

namespace quorate::env {

struct Backlog {
  int sealed_memtables = 0;  ///< memtables that wait for a flush, including the one being flushed
  int level0_files = 0;
};

/// Throttles flushes and compactions. Obsolete files are renamed and then truncated in steps. `backlog`
/// is called on RocksDB's threads.
void limit_background_work(rocksdb::Options& options, std::shared_ptr<Throttle> throttle,
                           std::function<Backlog()> backlog);

}  // namespace quorate::env
