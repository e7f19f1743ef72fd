#pragma once
// Frees the disk space of erased and replaced records, which RocksDB's own compactions may never reach.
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

namespace quorate::env {

class SpaceReclaimer {
 public:
  /// Runs work on the loop. Called on any thread.
  using Post = std::function<void(std::function<void()>)>;

  /// `db` must outlive this object. Less garbage than `min_garbage_bytes` is left to defragment().
  SpaceReclaimer(rocksdb::DB& db, std::uint64_t min_garbage_bytes, Post post);
  /// Cancels the work and its callbacks.
  ~SpaceReclaimer();
  SpaceReclaimer(const SpaceReclaimer&) = delete;
  SpaceReclaimer& operator=(const SpaceReclaimer&) = delete;

  /// Call it after each write to the database.
  void on_written(const RecordBatch& batch);
  /// See RecordStore::reclaim_space().
  void reclaim(FreeSpace free);
  /// See RecordStore::defragment(). It waits while scans pin so many obsolete files that more work would only take
  /// space. Fails with `busy` if 16 calls are pending.
  void defragment(std::function<void(const Status&)> done);

 private:
  // These run on the thread.
  void finish_defragmentation(const Status& tables);
  [[nodiscard]] Status compact_tables();
  rocksdb::Status compact_blob_files(std::uint64_t max_garbage_bytes, double max_garbage_share);

  rocksdb::DB& db_;
  const std::uint64_t min_garbage_bytes_;
  const Post post_;
  const std::shared_ptr<bool> alive_ = std::make_shared<bool>(true);  ///< false after destruction; loop thread only
  std::deque<std::function<void(const Status&)>> defragmentations_;
  FreeSpace free_space_ = FreeSpace::ample;  ///< at the last call of reclaim()
  std::uint64_t checked_unix_s_ = 0;         ///< when reclaim() last looked for garbage
  int idle_checks_ = 0;                      ///< how often it has done so since the last write
  std::atomic<bool> has_erased_ = true;      ///< records may have been erased since the last compact_tables()
  std::atomic<bool> is_compacting_ = false;
  std::atomic<std::chrono::steady_clock::time_point> next_compaction_{};
  std::atomic<bool> is_closing_ = false;
  posix::WorkerThread thread_{"engine-compact"};  ///< last, because its jobs use the other members
};

}  // namespace quorate::env
