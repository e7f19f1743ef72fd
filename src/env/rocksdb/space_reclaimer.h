#pragma once
// Frees the disk space of erased and replaced records, which RocksDB's own compactions may never reach. It also
// decides when to train and to renew the dictionaries of value_codec.h.
//
// The work runs on a thread of its own. All functions are called on the loop. Used in this folder only.

#include <atomic>
#include <chrono>
#include <cstdint>
#include <deque>
#include <functional>
#include <memory>

#include <rocksdb/db.h>

#include "base/result.h"
#include "env/posix/worker_thread.h"
#include "env/record_store.h"
#include "env/rocksdb/dictionary.h"
#include "env/rocksdb/stepwise_compaction.h"
#include "env/rocksdb/throttle.h"
#include "env/rocksdb/value_codec.h"

namespace quorate::env {

class SpaceReclaimer {
 public:
  /// Runs work on the loop. Called on any thread.
  using Post = std::function<void(std::function<void()>)>;

  /// The first four must outlive this object. Less garbage than `min_garbage_bytes` is left to defragment().
  SpaceReclaimer(rocksdb::DB& db, ValueCodec& codec, StepwiseCompaction& steps, Throttle& throttle,
                 std::uint64_t min_garbage_bytes, Post post);
  /// Cancels the work and its callbacks.
  ~SpaceReclaimer();
  SpaceReclaimer(const SpaceReclaimer&) = delete;
  SpaceReclaimer& operator=(const SpaceReclaimer&) = delete;

  /// Call it after each write to the database.
  void on_written(const RecordBatch& batch);
  /// Samples the values, and now and then trains a dictionary. Call it only if the store may have dictionaries.
  void learn_from(const RecordBatch& batch);
  /// See RecordStore::reclaim_space().
  void reclaim(FreeSpace free);
  /// Like reclaim(), but the next round runs even if nothing was erased: a compaction has not fitted on the disk.
  void take_over_compaction();
  /// True during a round of reclaim().
  [[nodiscard]] bool is_reclaiming() const { return is_reclaiming_; }
  /// See RecordStore::defragment(). It waits while scans pin so many obsolete files that more work would only take
  /// space. Fails with `busy` if 16 calls are pending.
  void defragment(std::function<void(const Status&)> done);

 private:
  using LastLevel = rocksdb::BottommostLevelCompaction;

  // These run on the thread.
  void reclaim_round(FreeSpace free, bool is_due, std::uint64_t before_unix_s);
  void finish_defragmentation(const Status& tables);
  [[nodiscard]] Status train_dictionary(const ValueSample& sample);
  [[nodiscard]] Status renew_dictionaries();
  [[nodiscard]] Status compact_tables(LastLevel last_level = LastLevel::kSkip);
  rocksdb::Status compact_slice(const KeySpan& keys, LastLevel last_level);
  rocksdb::Status compact_blob_files(std::uint64_t max_garbage_bytes, double max_garbage_share);

  rocksdb::DB& db_;
  ValueCodec& codec_;
  StepwiseCompaction& steps_;
  Throttle& throttle_;
  const std::uint64_t min_garbage_bytes_;
  const Post post_;
  const std::shared_ptr<bool> alive_ = std::make_shared<bool>(true);  ///< false after destruction; loop thread only
  std::deque<std::function<void(const Status&)>> defragmentations_;
  ValueSample sample_;
  std::uint64_t offered_bytes_ = 0;  ///< the size of the values that `sample_` stands for
  std::uint64_t training_period_bytes_;
  std::atomic<bool> is_training_ = false;
  FreeSpace free_space_ = FreeSpace::ample;  ///< at the last call of reclaim()
  std::uint64_t checked_unix_s_ = 0;         ///< when reclaim() last looked for garbage
  int idle_checks_ = 0;                      ///< how often it has done so since the last write
  std::atomic<bool> has_erased_ = true;      ///< records may have been erased since the last compact_tables()
  std::atomic<bool> is_reclaiming_ = false;
  std::atomic<std::chrono::steady_clock::time_point> next_compaction_{};
  std::atomic<bool> is_closing_ = false;
  posix::WorkerThread thread_{"engine-compact"};  ///< last, because its jobs use the other members
};

}  // namespace quorate::env
