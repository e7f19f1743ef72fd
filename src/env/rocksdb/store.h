#pragma once
// RocksDB as a record store.
//
// Invariants: those of env/record_store.h. RocksDB's own write-ahead log is off, so a batch is durable only once it is
// flushed. Batches become durable in order, because there is one column family and one writer.
// The loop never waits. Lookups that must read the disk run on the reader thread, scans on the scanner thread, flushes
// on the flusher thread. Range reads that clients are waiting for (select()) have their own threads, and so have the
// paced scans of backups.
// stalled() is true long before RocksDB would delay a write.
// A record that cannot be read is never reported as absent: `failed` is called, and the lookup stays pending.
// The empty key is reserved for value_codec.h.
// Owned by `server`, on the loop; cursors must not outlive it.

#include <cstdint>
#include <functional>
#include <memory>
#include <string>

#include "base/result.h"
#include "env/record_store.h"

namespace quorate::env {

struct EngineOptions {
  std::size_t memtable_bytes = 64U << 20;
  std::size_t block_cache_bytes = 256U << 20;
  int background_jobs = 2;
  /// Set if many writes arrive in random key order. Compactions are then larger, which increases write amplification
  /// under light load. Large values stay in the table files, which keep them in key order for scans,
  /// and get no dictionary.
  bool has_scattered_writes = false;
  /// A command opens the store for a single pass, such as a restore. It writes no blob files, and trains no dictionary.
  bool is_offline = false;
  bool guards_space = false;  ///< on a full disk, see space_guard.h and write_ration.h
  /// For tests: closing the store loses everything that was not flushed, like a crash.
  bool lose_unflushed_on_close = false;
};

/// How the engine's threads reach the loop, and how the store reports failures.
struct EngineHooks {
  /// Runs work on the loop in a later iteration. Called on any thread; outlives the store.
  std::function<void(std::function<void()>)> post;
  /// Called on the loop when the engine cannot continue: it found damage, or a background write failed.
  std::function<void(const Error&)> failed;
};

/// Opens or creates the engine in `directory`, whose parent must exist. Blocking. ErrorCode::corrupt: a file is
/// damaged, unreadable or missing, or the store has lost a completed flush. No file is deleted then.
[[nodiscard]] Result<std::unique_ptr<RecordStore>> open_rocksdb_store(const std::string& directory,
                                                                      const EngineOptions& options, EngineHooks hooks);

}  // namespace quorate::env
