#pragma once
// Reads many records for a client that is waiting. These reads have their own threads, so scans do not delay them.
//
// Invariant: a failed read calls EngineHooks::failed before its callback.
// Owned by the store, on the loop. Used in this folder only.

#include <cstddef>
#include <memory>
#include <span>
#include <vector>

#include <rocksdb/db.h>

#include "env/posix/worker_thread.h"
#include "env/record_store.h"
#include "env/rocksdb/store.h"
#include "env/rocksdb/value_codec.h"

namespace quorate::env {

class ClientReads {
 public:
  /// The arguments must outlive this object.
  ClientReads(rocksdb::DB& db, ValueCodec& codec, const EngineHooks& hooks) : db_(db), codec_(codec), hooks_(hooks) {}
  /// Cancels the callbacks.
  ~ClientReads() { *alive_ = false; }
  ClientReads(const ClientReads&) = delete;
  ClientReads& operator=(const ClientReads&) = delete;

  /// See RecordStore::read_page_for_client().
  void read_page(std::shared_ptr<RecordCursor> cursor, std::size_t max_bytes, Callback<Result<RecordPage>> done);
  /// See RecordStore::read_async().
  void read_values(std::vector<Buffer> keys, Callback<Result<RecordValues>> done);
  /// Adds the threads that post callbacks.
  void add_threads_to(std::vector<posix::WorkerThread*>& threads) const;

 private:
  [[nodiscard]] posix::WorkerThread& next_client_reader();
  [[nodiscard]] Result<RecordValues> read_records(std::span<const Buffer> keys) const;

  rocksdb::DB& db_;
  ValueCodec& codec_;
  const EngineHooks& hooks_;
  const std::shared_ptr<bool> alive_ = std::make_shared<bool>(true);  ///< false after destruction; loop thread only
  std::size_t client_pages_ = 0;
  /// They start lazily. They come last, because their jobs use the other members.
  std::vector<std::unique_ptr<posix::WorkerThread>> client_readers_;
};

}  // namespace quorate::env
