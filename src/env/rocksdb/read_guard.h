#pragma once
// Makes RocksDB report an unreadable block like a wrong checksum: as Corruption. It would report an IOError, which is
// also what a failed write gives. So lookups, scans, compactions and the opening need no rule of their own.
//
// Used in this folder only.

#include <rocksdb/env.h>

namespace quorate::env {

/// The default environment with this change. All other environments of this folder build on it. Never destroyed.
[[nodiscard]] rocksdb::Env* read_guard();

}  // namespace quorate::env
