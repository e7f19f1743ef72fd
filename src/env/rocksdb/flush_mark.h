#pragma once
// The file `flushed` in the engine's directory: the sequence number up to which the store was reported as durable.
//
// RocksDB takes a MANIFEST whose end is damaged for an unfinished write. It opens an older state, and deletes the newer
// files. The mark shows that loss while all files are still there.
// Invariant: the mark is never ahead of an intact MANIFEST. It may be behind, damaged or missing, and then proves less.
// Used in this folder only. Format: docs/internals/formats/data_directory.md.

#include <cstdint>
#include <optional>
#include <string>

#include <rocksdb/db.h>

namespace quorate::env {

/// Raises the mark to the newest record in the table files of `db`. One call at a time.
void raise_flush_mark(rocksdb::DB& db);

/// Returns nullopt if the mark is missing or damaged.
[[nodiscard]] std::optional<std::uint64_t> read_flush_mark(const std::string& directory);

}  // namespace quorate::env
