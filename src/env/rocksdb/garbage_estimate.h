#pragma once
// Estimates the disk space of erased and replaced records (docs/internals/design/storage.md#reclaiming-space).
//
// Each table file has a sample of its records among its properties. A sampled record is garbage if a lookup of its key
// no longer returns its value. A record that refers to a blob file counts with the size of its blob. Used in this
// folder only.

#include <cstdint>

#include <rocksdb/db.h>

namespace quorate::env {

/// Makes each new table file sample one record in every `stride_bytes`.
void sample_records(rocksdb::Options& options, std::uint64_t stride_bytes);

/// The garbage in the files that were written before `before_unix_s`. Blocks for at most about 128 lookups.
[[nodiscard]] std::uint64_t estimate_garbage_bytes(rocksdb::DB& db, std::uint64_t before_unix_s);

}  // namespace quorate::env
