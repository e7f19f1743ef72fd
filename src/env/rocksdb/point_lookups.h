#pragma once
// Reads single records. A record that is not in memory is fetched by a reader thread, and kept for the retried lookup.
//
// Invariants:
//   1. A kept record is current, because the store calls forget() for each write.
//   2. A record that cannot be read is never reported as absent: EngineHooks::failed is called, and the lookup stays
//      pending.
// Owned by the store, on the loop. Used in this folder only.

#include <atomic>
#include <cstddef>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include <rocksdb/db.h>

#include "env/posix/worker_thread.h"
#include "env/record_store.h"
#include "env/rocksdb/store.h"
#include "env/rocksdb/value_codec.h"

namespace quorate::env {

class PointLookups {
 public:
  /// The arguments must outlive this object.
  PointLookups(rocksdb::DB& db, ValueCodec& codec, const EngineHooks& hooks);
  /// Cancels the callbacks.
  ~PointLookups() { *alive_ = false; }
  PointLookups(const PointLookups&) = delete;
  PointLookups& operator=(const PointLookups&) = delete;

  // See RecordStore.
  [[nodiscard]] Lookup get(ByteView key, Callback<> ready);
  [[nodiscard]] Result<std::optional<Buffer>> get_blocking(ByteView key);
  void prefetch(std::vector<std::string> keys);

  /// False if forget() has nothing to do.
  [[nodiscard]] bool has_fetches() const { return !fetches_.empty(); }
  /// Invalidates the fetched values of the keys with from <= key < to.
  void forget(ByteView from, ByteView to);
  /// Drops the fetched records that no lookup has claimed.
  void drop_unclaimed();
  /// Adds the threads that post callbacks.
  void add_threads_to(std::vector<posix::WorkerThread*>& threads) const;

 private:
  /// A running or finished read of one record from the disk.
  struct Fetch {
    std::vector<Callback<>> waiting;  ///< callbacks of pending lookups; empty once the record has been read
    bool stale = false;               ///< the key was written during the read: ignore the result
    std::optional<Buffer> value;
  };

  void start_fetch(const std::string& key);
  void on_fetched(const std::string& key, const Result<std::optional<Buffer>>& value);

  rocksdb::DB& db_;
  ValueCodec& codec_;
  const EngineHooks& hooks_;
  rocksdb::ReadOptions cached_only_;
  const std::shared_ptr<bool> alive_ = std::make_shared<bool>(true);  ///< false after destruction; loop thread only
  std::map<std::string, Fetch, std::less<>> fetches_;
  std::size_t started_fetches_ = 0;
  std::size_t prefetches_ = 0;
  std::atomic<std::size_t> keys_to_prefetch_ = 0;
  // The threads start lazily. They come last, because their jobs use the other members.
  std::vector<std::unique_ptr<posix::WorkerThread>> readers_;
  std::vector<std::unique_ptr<posix::WorkerThread>> prefetchers_;
};

}  // namespace quorate::env
