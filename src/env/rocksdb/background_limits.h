#pragma once
// Keeps RocksDB's background work from taking the whole disk, which the log's syncs need too
// (docs/internals/decisions/background-writes.md).
//
// Invariant: flushes and compactions are delayed only while they keep up.
// Used by store.cc only.

#include <functional>

#include <rocksdb/options.h>

namespace quorate::env {

struct Backlog {
  int sealed_memtables = 0;  ///< with the one that is being flushed
  int level0_files = 0;
};

/// Flushes and compactions pause between their writes, and old files shrink step by step, under another name.
/// RocksDB's threads call `backlog`.
void limit_background_work(rocksdb::Options& options, std::function<Backlog()> backlog);

}  // namespace quorate::env
