#pragma once
// RocksDB's options for records with mostly ascending keys, written in batches by one writer.
//
// Used in this folder only, so that RocksDB's headers stay in few files.

#include <cstdint>
#include <memory>
#include <string>

#include <rocksdb/db.h>
#include <rocksdb/options.h>

#include "base/result.h"
#include "env/rocksdb/store.h"

namespace quorate::env {

/// RocksDB itself slows writes down at kSlowdownFiles level-0 files. The store reports stalled() earlier, at
/// kBackpressureFiles.
inline constexpr int kBackpressureFiles = 24;  ///< files in level 0
inline constexpr int kSmallWriteFiles = 40;    ///< small writes continue up to here
inline constexpr int kSlowdownFiles = 64;
inline constexpr int kStopFiles = 128;
inline constexpr int kBackpressureMemtables = 3;  ///< stalled() is true once this many memtables await a flush
inline constexpr int kMaxMemtables = 8;
/// Nothing is applied from here on, because RocksDB's own slowdown would block the loop. Each memtable adds a file.
inline constexpr int kSaturatedFiles = kSlowdownFiles - kMaxMemtables;
/// Smaller values compress much better together with their neighbors.
inline constexpr std::uint64_t kMinBlobBytes = 2U << 10;
/// Values that a dictionary has shrunk are cheap to move, and tables keep less garbage than blob files.
inline constexpr std::uint64_t kMinBlobBytesWithDictionary = 8U << 10;

[[nodiscard]] rocksdb::Options make_rocksdb_options(const EngineOptions& options);

enum class DatabaseAccess : std::uint8_t { read_write, read_only };
[[nodiscard]] Result<std::unique_ptr<rocksdb::DB>> open_database(const rocksdb::Options& options,
                                                                 const std::string& directory, DatabaseAccess access);

/// Blocks until all earlier writes are durable.
[[nodiscard]] Status flush_memtables(rocksdb::DB& db);

/// Converts a RocksDB error; `what` names the failed operation.
[[nodiscard]] Error engine_error(const char* what, const rocksdb::Status& status);

}  // namespace quorate::env
