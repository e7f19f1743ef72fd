#pragma once
// Reads records by revision without blocking. A record that is not in memory is fetched from the engine, and the caller
// tries again.
//
// An attempt consists of begin(), any number of read() calls, and finish(). If a record was not in memory, finish()
// returns `pending`, and `ready` is called once, after all missing records have arrived. They are kept for the next
// attempt, however small the caches are. So each attempt makes progress.
//
// Invariants:
//   1. At most kMaxFetches records of an attempt are being fetched.
//   2. Records kept for the next attempt take at most kHeldBytes. The newest attempt may exceed this limit, because its
//      records are needed for the response anyway.
// Owned by the store; the engine calls it back on the loop.

#include <cstdint>
#include <map>
#include <vector>

#include "base/callback.h"
#include "env/record_store.h"
#include "etcd/store/records/recent_records.h"
#include "etcd/store/records/record.h"
#include "etcd/store/records/value_cache.h"
#include "group/state_machine/state_machine.h"

namespace quorate::etcd::store {

class RecordReader {
 public:
  static constexpr std::size_t kMaxFetches = 4096;
  static constexpr std::size_t kHeldBytes = 8U << 20;

  RecordReader(const RecordKeys& keys, env::RecordStore& records, const RecentRecords& recent, ValueCache& cache)
      : keys_(keys), records_(records), recent_(recent), cache_(cache) {}

  /// Starts an attempt to read a set of records; finish() ends it. With `keep_all`, all records that were read stay in
  /// memory until finish(), so that they can be read again.
  void begin(bool keep_all = false);
  /// Reads the value of the record at revision `at`. Returns `pending` if the record must first be fetched from the
  /// engine. The caller may then read other records before it calls finish().
  env::Lookup::State read(Revision at, Buffer& value);
  /// True if the record is still in the buffer of recent writes.
  [[nodiscard]] bool is_recent(Revision at) const { return recent_.find(at) != nullptr; }
  /// Makes an incomplete attempt also load about `max_bytes` of the records in [from, to) into the cache.
  void read_ahead(Revision from, Revision to, std::size_t max_bytes);
  /// False if records of this size are too large for the cache, so that prefetching them is useless.
  [[nodiscard]] bool can_cache(std::size_t record_bytes) const { return cache_.admits(record_bytes); }
  /// Like read_ahead(), but no attempt waits for it. Does nothing while an earlier prefetch is running.
  void prefetch(Revision from, Revision to, std::size_t max_bytes);
  /// Declares that the next attempt will not need the records that this one has read so far.
  void release_used();
  /// True if no read() since begin() has returned `pending`.
  [[nodiscard]] bool complete() const { return missed_ == 0; }
  /// Ends the attempt. Returns `done` if it was complete. Otherwise `ready` will be called once.
  group::WorkStatus finish(Callback<> ready);

 private:
  struct Round {
    Callback<> ready;
    std::size_t outstanding = 0;
    std::vector<Revision> wanted;
  };
  struct Held {
    Buffer value;
    std::uint64_t round = 0;
  };

  /// Starts to read a page of [from, to), unless its beginning is cached. Returns true if `done` will be called.
  bool start_scan(Revision from, Revision to, std::size_t max_bytes, Callback<Result<env::RecordPage>> done);
  void cache_page(const Result<env::RecordPage>& page);
  void on_arrived(std::uint64_t round);
  void on_read_ahead(std::uint64_t round, Result<env::RecordPage> page);
  void on_prefetched(std::uint64_t, Result<env::RecordPage> page);
  void on_late(std::uint64_t) {}
  void hold(Revision at, Held held);
  void drop_old(std::uint64_t newest_round);

  const RecordKeys& keys_;
  env::RecordStore& records_;
  const RecentRecords& recent_;
  ValueCache& cache_;  ///< shared by all readers of a store

  /// The read attempts (begin() to finish()) that wait for records from the engine, by attempt number. The current
  /// attempt is added as soon as one of its records is not in memory.
  std::map<std::uint64_t, Round> rounds_;
  std::uint64_t round_ = 0;  ///< number of the current attempt
  std::map<Revision, Held> held_;
  std::size_t held_bytes_ = 0;
  std::vector<Revision> used_;  ///< the fetched records that the caller has read since begin()
  std::size_t missed_ = 0;
  bool keep_all_ = false;
  bool is_prefetching_ = false;
};

}  // namespace quorate::etcd::store
