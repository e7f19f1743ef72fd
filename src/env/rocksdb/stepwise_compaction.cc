#include "env/rocksdb/stepwise_compaction.h"

#include <algorithm>
#include <chrono>
#include <iterator>
#include <thread>
#include <utility>

#include "env/rocksdb/blob_files.h"

namespace quorate::env {
namespace {

using TableFiles = std::vector<rocksdb::SstFileMetaData>;

/// The files of `level` that overlap `keys`. In level 0 the oldest is last; other levels are in key order.
TableFiles tables_within(rocksdb::DB& db, int level, const KeySpan& keys) {
  TableFiles files = live_files(db).levels[static_cast<std::size_t>(level)].files;
  std::erase_if(files, [&keys](const rocksdb::SstFileMetaData& file) {
    return file.largestkey < keys.first || (keys.last && *keys.last < file.smallestkey);
  });
  return files;
}

/// The status is ignored: RocksDB applies the option even if it has no space to save it.
void allow_automatic_compactions(rocksdb::DB& db, bool is_allowed) {
  static_cast<void>(db.SetOptions({{"disable_auto_compactions", is_allowed ? "false" : "true"}}));
}

void wait_for_running_compactions(rocksdb::DB& db, const std::atomic<bool>& canceled) {
  constexpr auto kPollInterval = std::chrono::milliseconds(20);
  std::uint64_t running = 0;
  while (db.GetIntProperty("rocksdb.num-running-compactions", &running) && running > 0 && !canceled) {
    std::this_thread::sleep_for(kPollInterval);
  }
}

/// The highest level below level 0 that RocksDB uses. It is never the last one, which cannot be emptied.
int first_level_to_use(rocksdb::DB& db) {
  std::uint64_t base_level = 1;
  db.GetIntProperty("rocksdb.base-level", &base_level);
  return std::min(static_cast<int>(base_level), db.NumberLevels() - 2);
}

}  // namespace

rocksdb::Status StepwiseCompaction::run(rocksdb::DB& db, const KeySpan& keys, const std::atomic<bool>& canceled) {
  // An automatic compaction would hold the files that the steps need, and take the remaining space before it fails.
  allow_automatic_compactions(db, false);
  wait_for_running_compactions(db, canceled);
  const rocksdb::Status status = run_steps(db, keys, canceled);
  allow_automatic_compactions(db, true);
  return status;
}

rocksdb::Status StepwiseCompaction::run_steps(rocksdb::DB& db, const KeySpan& keys, const std::atomic<bool>& canceled) {
  const int first_level = first_level_to_use(db);
  rocksdb::Status status;
  // A flushed file can span all keys, so each one goes into an empty level. The oldest must go first.
  for (TableFiles flushed = tables_within(db, 0, {}); !flushed.empty() && status.ok(); flushed.pop_back()) {
    status = move_down(db, first_level, {}, canceled);
    if (status.ok()) {
      status = compact_file(db, flushed.back(), first_level);
    }
  }
  for (int level = first_level; level < db.NumberLevels() - 1 && status.ok(); ++level) {
    status = move_down(db, level, keys, canceled);
  }
  return status;
}

/// Moves the files of `level` that overlap `keys` to the next level, one at a time.
rocksdb::Status StepwiseCompaction::move_down(rocksdb::DB& db, int level, const KeySpan& keys,
                                              const std::atomic<bool>& canceled) {
  for (const rocksdb::SstFileMetaData& file : tables_within(db, level, keys)) {
    if (canceled) {
      break;
    }
    if (rocksdb::Status status = split_if_wide(db, level, file); !status.ok()) {
      return status;
    }
  }
  while (!canceled) {
    // The files are listed again each time, because RocksDB adds the neighbors that share a key with a file.
    const TableFiles files = tables_within(db, level, keys);
    if (files.empty()) {
      return {};
    }
    if (rocksdb::Status status = compact_file(db, files.front(), level + 1); !status.ok()) {
      return status;
    }
  }
  return rocksdb::Status::ShutdownInProgress();
}

/// Rewrites `file` within its level, so that each part overlaps only one file of the next level.
rocksdb::Status StepwiseCompaction::split_if_wide(rocksdb::DB& db, int level, const rocksdb::SstFileMetaData& file) {
  const TableFiles overlapped = tables_within(db, level + 1, {.first = file.smallestkey, .last = file.largestkey});
  const bool still_exists =
      std::ranges::count(tables_within(db, level, {}), file.file_number, &rocksdb::SstFileMetaData::file_number) > 0;
  if (overlapped.size() <= 1 || !still_exists) {
    return {};
  }
  std::vector<std::string> keys;
  std::ranges::transform(overlapped, std::back_inserter(keys), &rocksdb::SstFileMetaData::smallestkey);
  splitter_.force_splits_at(std::move(keys));
  const rocksdb::Status status = compact_file(db, file, level);
  splitter_.force_splits_at({});
  return status;
}

/// Merges `file` with the files that it overlaps in `output_level`.
rocksdb::Status StepwiseCompaction::compact_file(rocksdb::DB& db, const rocksdb::SstFileMetaData& file,
                                                 int output_level) {
  rocksdb::CompactionOptions options;
  options.compression = rocksdb::kDisableCompressionOption;  // despite its name: as the database is configured
  options.output_file_size_limit = db.GetOptions().target_file_size_base;
  const rocksdb::Status status = db.CompactFiles(options, {file.name}, output_level);
  on_step_();
  return status;
}

}  // namespace quorate::env
