#pragma once
// Garbage collection and verification of RocksDB's blob files, which hold the large values. Compactions move only the
// references to these values (docs/internals/design/storage.md#blob-files).
//
// RocksDB counts a value as garbage once a compaction has dropped its reference, and deletes a file that has only
// garbage. Used in this folder only. All functions block.

#include <atomic>
#include <cstdint>
#include <string>

#include <rocksdb/db.h>

namespace quorate::env {

/// Lists the table files and blob files that are in use.
[[nodiscard]] rocksdb::ColumnFamilyMetaData live_files(rocksdb::DB& db);
/// The total size of live_files().
[[nodiscard]] std::uint64_t live_file_bytes(rocksdb::DB& db);
[[nodiscard]] std::uint64_t blob_garbage_bytes(const rocksdb::ColumnFamilyMetaData& files);

/// Moves the live values of the oldest blob files to new files, until the garbage and the number of files are small
/// enough. The garbage may be `max_garbage_bytes` plus `max_garbage_share` of all files. One step needs the space of a
/// few files. Setting `canceled` ends the work with an error. Returns TryAgain while scans pin too many old files.
[[nodiscard]] rocksdb::Status collect_blob_garbage(rocksdb::DB& db, std::uint64_t max_garbage_bytes,
                                                   double max_garbage_share, std::atomic<bool>& canceled);

/// Reports corruption if a blob file is missing or has the wrong size. On opening, RocksDB checks only table files.
[[nodiscard]] rocksdb::Status check_blob_file_sizes(rocksdb::DB& db);
/// Reads a whole blob file and verifies its checksums. RocksDB has no function for that.
[[nodiscard]] rocksdb::Status verify_blob_file(rocksdb::Env& env, const std::string& path);

}  // namespace quorate::env
