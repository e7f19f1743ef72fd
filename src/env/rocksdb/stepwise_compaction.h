#pragma once
// Compacts on a disk that is too full for RocksDB's own compactions.
//
// A compaction deletes its input only at its end, so it needs as much free space as it writes. RocksDB takes all files
// of level 0 at once, and a file with few keys can overlap a whole level. It retries such a compaction for ever, and
// meanwhile runs no other. The steps here need the space of a few files, however large the levels are.
// The exception is a range deletion far from any other key of its file, because RocksDB splits files only at keys.
//
// Used in this folder only.

#include <atomic>
#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <utility>

#include <rocksdb/db.h>

#include "env/rocksdb/file_splitter.h"

namespace quorate::env {

/// The space that one step needs, in memtables: a file, and those that it overlaps.
inline constexpr std::uint64_t kMemtablesOfAStep = 4;

/// The keys from `first` to `last`, both included. Without `last` there is no upper bound.
struct KeySpan {
  std::string first{};
  std::optional<std::string> last{};
};

class StepwiseCompaction {
 public:
  /// `on_step` is called after each step, on the thread of run(). RocksDB tells its listeners nothing of these steps.
  StepwiseCompaction(FileSplitter& splitter, std::function<void()> on_step)
      : splitter_(splitter), on_step_(std::move(on_step)) {}

  /// Empties level 0, and moves the records of `keys` to the last level. Files that are flushed meanwhile stay.
  /// Blocking. RocksDB's automatic compactions are suspended meanwhile, and no manual one may run.
  [[nodiscard]] rocksdb::Status run(rocksdb::DB& db, const KeySpan& keys, const std::atomic<bool>& canceled);

 private:
  rocksdb::Status run_steps(rocksdb::DB& db, const KeySpan& keys, const std::atomic<bool>& canceled);
  rocksdb::Status move_down(rocksdb::DB& db, int level, const KeySpan& keys, const std::atomic<bool>& canceled);
  rocksdb::Status split_if_wide(rocksdb::DB& db, int level, const rocksdb::SstFileMetaData& file);
  rocksdb::Status compact_file(rocksdb::DB& db, const rocksdb::SstFileMetaData& file, int output_level);

  FileSplitter& splitter_;
  const std::function<void()> on_step_;
};

}  // namespace quorate::env
