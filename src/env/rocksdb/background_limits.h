#pragma once
// Keeps RocksDB's background work from taking the whole disk, which the log's syncs need too
// (docs/internals/decisions/background-writes.md).
//
// Invariant: flushes are never delayed, and compactions only while they keep up.
// Used by store.cc only.

#include <functional>

#include <rocksdb/options.h>

namespace quorate::engine_rocksdb {

/// Compactions pause between their writes, and old files shrink step by step, under another name.
/// `level0_files` returns the number of files in level 0. RocksDB's threads call it.
void limit_background_work(rocksdb::Options& options, std::function<int()> level0_files);

}  // namespace quorate::engine_rocksdb
