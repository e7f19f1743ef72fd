#pragma once
// Computes HashKV. It reads every record, so it runs in slices: the first in hash(), the rest in step(). A version at
// or below the compacted revision is skipped if a compaction at the hashed revision would remove it. So the hash does
// not depend on the compactor's progress. (An etcd quirk: such versions are included if nothing else would remain.)
//
// If the hash is requested at exactly the compacted revision, etcd still returns the hash from before that compaction.
// The removed records no longer exist here, but their checksums are kept, and checksums can be combined without the
// bytes. After a restart, etcd treats that revision like any other, and so does this store.
// Owned by the store, on the loop.

#include <cstdint>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "etcd/store/mvcc/compactor.h"
#include "etcd/store/records/record_reader.h"

namespace quorate::etcd::store {

class HashJob {
 public:
  HashJob(const Mvcc& mvcc, RecordReader& reader, const LastCompaction& last_compaction)
      : mvcc_(mvcc), reader_(reader), last_compaction_(last_compaction) {}

  /// See Store::hash_kv().
  [[nodiscard]] group::WorkStatus hash(std::int64_t revision, Reply& reply, Callback<> ready);
  void step();
  [[nodiscard]] bool is_active() const { return job_.is_active; }
  /// Drops the job. Must be called after a snapshot has replaced the store's keys. The waiting callers must then retry.
  void cancel() { job_ = Progress{}; }
  [[nodiscard]] std::vector<Callback<>> take_waiting() { return std::exchange(waiting_, {}); }

 private:
  struct Found {
    Version version;
    bool is_kept = false;  ///< true if a compaction at the hashed revision would keep it

    [[nodiscard]] bool operator>(const Found& other) const { return version.revision() > other.version.revision(); }
  };

  /// The state of the running HashKV, or the cached result of the last one. A job has three phases: it searches the
  /// index for the versions up to `compacted`, hashes those, and then hashes all later revisions.
  struct Progress {
    std::int64_t upto = -1;
    std::int64_t compacted = -2;        ///< the hash omits the versions that a compaction at this revision removes
    std::int64_t store_compacted = -2;  ///< the store's compacted revision when the job began
    bool is_active = false;
    std::uint32_t hash = 0;
    std::string next_key;  ///< the key at which the search for versions to hash resumes
    /// The versions that the search has found, oldest on top. This is a heap, because sorting millions of versions at
    /// once would block the loop for as long as an election timeout.
    std::vector<Found> found;
    bool keeps_any = false;
    bool has_old = false;         ///< true once the search for versions up to `compacted` has finished
    Revision last_taken;          ///< the last revision popped from the heap
    std::vector<Revision> batch;  ///< revisions popped from the heap, whose records are read together
    std::size_t next_in_batch = 0;
    Revision next;        ///< the next revision to hash; always above the compacted revision
    Revision prefetched;  ///< the revision at which the last prefetch began
  };

  void run_slice();
  [[nodiscard]] bool find_old();
  [[nodiscard]] bool find_known();
  void add_found(const Version& version, bool is_kept);
  /// Pops the oldest version. Returns nullopt if it is excluded from the hash.
  [[nodiscard]] std::optional<Version> take_oldest();
  void fold_checksums();
  void take_batch();
  void read_ahead(Revision from);
  void read_records();
  void end();
  void on_fetched(std::uint64_t) { is_fetching_ = false; }

  const Mvcc& mvcc_;
  RecordReader& reader_;
  const LastCompaction& last_compaction_;
  Progress job_;
  bool is_fetching_ = false;  ///< a read is in flight; it may belong to an abandoned job
  std::vector<Callback<>> waiting_;
};

}  // namespace quorate::etcd::store
