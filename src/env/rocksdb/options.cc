#include "env/rocksdb/options.h"

#include <algorithm>
#include <string>
#include <vector>

#include <rocksdb/cache.h>
#include <rocksdb/convenience.h>
#include <rocksdb/filter_policy.h>
#include <rocksdb/table.h>
#include <rocksdb/version.h>

#include "env/rocksdb/blob_files.h"
#include "env/rocksdb/cursors.h"
#include "env/rocksdb/garbage_estimate.h"
#include "env/rocksdb/read_guard.h"

namespace quorate::env {
namespace {

rocksdb::CompressionType light_compression() {
  const std::vector<rocksdb::CompressionType> all = rocksdb::GetSupportedCompressions();
  return std::ranges::find(all, rocksdb::kLZ4Compression) != all.end() ? rocksdb::kLZ4Compression
                                                                       : rocksdb::kNoCompression;
}

rocksdb::BlockBasedTableOptions table_options(const EngineOptions& options) {
  rocksdb::BlockBasedTableOptions table;
  table.block_cache = rocksdb::NewLRUCache(options.block_cache_bytes);
  table.block_size = 16U << 10;
  table.format_version = 5;
  // The index is in memory. Without this it has whole keys, however long a prefix they share, as the paths of znodes
  // do.
  table.index_block_restart_interval = 16;
  table.filter_policy.reset(rocksdb::NewBloomFilterPolicy(10));
  // Indexes and filters of open tables stay in memory. Then a lookup on the loop needs only the data block.
  table.cache_index_and_filter_blocks = false;
  return table;
}

}  // namespace

rocksdb::Options make_rocksdb_options(const EngineOptions& options) {
  rocksdb::Options out;
  out.env = read_guard();
  out.create_if_missing = true;
  out.paranoid_checks = true;
  out.atomic_flush = true;
  out.avoid_flush_during_shutdown = options.lose_unflushed_on_close;
  out.max_background_jobs = options.background_jobs;
  out.manifest_preallocation_size = std::min(out.manifest_preallocation_size, options.memtable_bytes);
  out.max_manifest_file_size = 16U << 20;  // by default it grows to 1 GiB, all of which each start reads
  out.max_open_files = -1;

  out.write_buffer_size = options.memtable_bytes;
  out.max_write_buffer_number = kMaxMemtables;
  out.allow_concurrent_memtable_write = false;  // there is one writer
  // Level 0 is also compacted when it is as large as the base level. So this number counts only for small flushes.
  out.level0_file_num_compaction_trigger = options.has_scattered_writes ? 4 : 8;
  out.level0_slowdown_writes_trigger = kSlowdownFiles;
  out.level0_stop_writes_trigger = kStopFiles;
  out.soft_pending_compaction_bytes_limit = 0;  // the number of files in level 0 shows an overload early enough
  out.hard_pending_compaction_bytes_limit = 0;

  // Leveled compaction is cheap for ascending keys: their files do not overlap, so they move down without a rewrite.
  out.compaction_style = rocksdb::kCompactionStyleLevel;
  out.level_compaction_dynamic_level_bytes = true;
  out.periodic_compaction_seconds = 0;  // with a compaction filter, the default rewrites all files every 30 days
  out.target_file_size_base = options.memtable_bytes;
  out.max_compaction_bytes = 12 * options.memtable_bytes;  // its output must fit into the disk's reserve
  // Keep the base level small, because each compaction from level 0 rewrites all of it: every flushed file also holds
  // the meta record, so its key range spans the whole level.
  out.max_bytes_for_level_base = (options.has_scattered_writes ? 4 : 1) * options.memtable_bytes;
  out.bytes_per_sync = 128U << 10;  // write-back in small steps, because WAL syncs use the same disk
  out.writable_file_max_buffer_size = out.bytes_per_sync;
  out.compression = light_compression();
  out.optimize_filters_for_hits = true;  // nearly all lookups are for existing keys
  const rocksdb::BlockBasedTableOptions table = table_options(options);
  out.table_factory.reset(rocksdb::NewBlockBasedTableFactory(table));
  sample_records(out, options.memtable_bytes / 64 + 1);

  // The store enables blob files itself, and collects their garbage.
  out.min_blob_size = kMinBlobBytes;
  out.blob_file_size = options.memtable_bytes;
  out.blob_compression_type = out.compression;
  out.blob_cache = table.block_cache;
  out.advise_random_on_open = options.has_scattered_writes;  // scans of blob files need the kernel's readahead

  out.info_log_level = rocksdb::WARN_LEVEL;
  out.keep_log_file_num = 2;
  out.max_log_file_size = 4U << 20;
  out.stats_dump_period_sec = 0;
  out.statistics = make_miss_counter();
  return out;
}

Error engine_error(const char* what, const rocksdb::Status& status) {
  ErrorCode code = ErrorCode::io;
  if (status.IsCorruption()) {
    code = ErrorCode::corrupt;
  } else if (status.IsNoSpace()) {
    code = ErrorCode::no_space;
  } else if (status.IsBusy()) {
    code = ErrorCode::busy;
  }
  return {code, "the record store cannot " + std::string(what) + ": " + status.ToString()};
}

Status flush_memtables(rocksdb::DB& db) {
  rocksdb::FlushOptions options;
  options.allow_write_stall = true;  // otherwise Flush() would wait until it can run without stalling writes
  const rocksdb::Status status = db.Flush(options);
  return status.ok() ? Status() : std::unexpected(engine_error("flush", status));
}

Result<std::unique_ptr<rocksdb::DB>> open_database(const rocksdb::Options& options, const std::string& directory,
                                                   DatabaseAccess access) {
#if ROCKSDB_MAJOR >= 10
  std::unique_ptr<rocksdb::DB> db;
#else
  rocksdb::DB* db = nullptr;
#endif
  const rocksdb::Status opened = access == DatabaseAccess::read_only
                                     ? rocksdb::DB::OpenForReadOnly(options, directory, &db)
                                     : rocksdb::DB::Open(options, directory, &db);
  std::unique_ptr<rocksdb::DB> owned(std::move(db));
  if (opened.IsPathNotFound()) {
    return fail(ErrorCode::corrupt, engine_error("open", opened).text);  // it has lost one of its files
  }
  if (const rocksdb::Status status = opened.ok() ? check_blob_file_sizes(*owned) : opened; !status.ok()) {
    return std::unexpected(engine_error("open", status));
  }
  return owned;
}

}  // namespace quorate::env
