#pragma once
// Keeps RocksDB's background work from saturating the disk, which would delay WAL syncs
// (docs/internals/decisions/background-writes.md).
//
// Invariant: flushes and compactions are throttled only while they have no backlog.
// Used by store.cc only.

#include <functional>

#include <rocksdb/options.h>

namespace quorate::env {

struct Backlog {
  int sealed_memtables = 0;  ///< memtables that wait for a flush, including the one being flushed
  int level0_files = 0;
};

/// Throttles the writes of flushes and compactions. Obsolete files are renamed and then truncated in steps. `backlog`
/// is called on RocksDB's threads.
void limit_background_work(rocksdb::Options& options, std::function<Backlog()> backlog);

}  // namespace quorate::env
