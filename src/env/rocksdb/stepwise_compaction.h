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
#include <memory>
#include <mutex>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include <rocksdb/db.h>
#include <rocksdb/sst_partitioner.h>

namespace quorate::env {

/// The space that one step needs, in memtables: a file, and those that it overlaps.
inline constexpr std::uint64_t kMemtablesOfAStep = 4;

/// The keys from `first` to `last`, both included. Without `last` there is no upper bound.
struct KeySpan {
  std::string first{};
  std::optional<std::string> last{};
};

/// It must be the database's `sst_partitioner_factory`, through which it splits files.
class StepwiseCompaction final : public rocksdb::SstPartitionerFactory {
 public:
  /// `on_step` is called after each step, on the thread of run(). RocksDB tells its listeners nothing of these steps.
  explicit StepwiseCompaction(std::function<void()> on_step) : on_step_(std::move(on_step)) {}

  /// Empties level 0, and moves the records of `keys` to the last level. Files that are flushed meanwhile stay.
  /// Blocking. RocksDB's automatic compactions are suspended meanwhile, and no manual one may run.
  [[nodiscard]] rocksdb::Status run(rocksdb::DB& db, const KeySpan& keys, const std::atomic<bool>& canceled);

  [[nodiscard]] const char* Name() const override { return "StepwiseCompaction"; }
  [[nodiscard]] std::unique_ptr<rocksdb::SstPartitioner> CreatePartitioner(
      const rocksdb::SstPartitioner::Context& context) const override;

 private:
  rocksdb::Status run_steps(rocksdb::DB& db, const KeySpan& keys, const std::atomic<bool>& canceled);
  rocksdb::Status move_down(rocksdb::DB& db, int level, const KeySpan& keys, const std::atomic<bool>& canceled);
  rocksdb::Status split_if_wide(rocksdb::DB& db, int level, const rocksdb::SstFileMetaData& file);
  rocksdb::Status compact_file(rocksdb::DB& db, const rocksdb::SstFileMetaData& file, int output_level);
  void set_split_keys(std::vector<std::string> keys);

  const std::function<void()> on_step_;
  mutable std::mutex mutex_;
  std::vector<std::string> split_keys_;  ///< ascending; empty except while a file is being split
};

}  // namespace quorate::env
