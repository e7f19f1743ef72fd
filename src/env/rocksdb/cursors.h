#pragma once
// The cursors of RecordStore::select() and scan() on RocksDB. The loop reads a selection until the first block cache
// miss. Another thread then continues on the same snapshot.
//
// Used in this folder only. One thread at a time uses a cursor; it must not outlive the database.

#include <memory>
#include <optional>

#include <rocksdb/db.h>
#include <rocksdb/statistics.h>

#include "env/record_store.h"

namespace quorate::env {

/// Creates the counter of block cache misses, which must be installed as the database's statistics object. The cursors
/// use it to detect blocks that RocksDB skipped without reading them. Null if this RocksDB reports them itself.
[[nodiscard]] std::shared_ptr<rocksdb::Statistics> make_miss_counter();

[[nodiscard]] std::unique_ptr<RecordCursor> open_selection(rocksdb::DB& db, Selection selection);
/// Opens a point-in-time cursor over [from, to). It reads nothing before the first valid(); is_cached() is never true.
/// Without `to`, it ends after the last record.
[[nodiscard]] std::unique_ptr<RecordCursor> open_scan(rocksdb::DB& db, ByteView from, std::optional<ByteView> to);

}  // namespace quorate::env
