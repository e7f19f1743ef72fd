#pragma once
// Decides where a compaction begins a new file (docs/internals/design/storage.md#background-work).
//
// A flushed file has a group's meta record, erasures of old records, and new records. So it spans nearly all keys, and
// RocksDB would rewrite all files in that span at each level. The splitter gives each of these parts its own files.
// New records then move down without a rewrite.
//
// Thread-safe. It must be the database's `sst_partitioner_factory`. Used in this folder only.

#include <map>
#include <memory>
#include <mutex>
#include <string>
#include <utility>
#include <vector>

#include <rocksdb/db.h>
#include <rocksdb/sst_partitioner.h>

namespace quorate::env {

class FileSplitter final : public rocksdb::SstPartitionerFactory {
 public:
  /// Records in random key order have no such parts. Their files are split only by force_splits_at().
  explicit FileSplitter(bool has_scattered_writes) : has_scattered_writes_(has_scattered_writes) {}

  /// Call it after each compaction.
  void note_files(rocksdb::DB& db);
  /// While there are such keys, each compaction rewrites its files and splits them only there. They must ascend.
  void force_splits_at(std::vector<std::string> keys);

  [[nodiscard]] const char* Name() const override { return "FileSplitter"; }
  [[nodiscard]] std::unique_ptr<rocksdb::SstPartitioner> CreatePartitioner(
      const rocksdb::SstPartitioner::Context& context) const override;

 private:
  const bool has_scattered_writes_;
  mutable std::mutex mutex_;
  std::vector<std::string> forced_keys_;
  /// The last key of each kind of record in each level. It is a copy, because RocksDB may hold its own mutex while it
  /// creates a partitioner.
  std::map<std::pair<std::string, int>, std::string> last_keys_;
};

}  // namespace quorate::env
