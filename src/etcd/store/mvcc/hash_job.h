#pragma once
// Computes HashKV, etcd's CRC-32C over all records in the order of their revisions. It reads no record: the index has
// the checksum of each version, and checksums can be combined without the bytes. It visits every version, so it runs in
// slices: the first in hash(), the rest in step().
//
// A version at or below the compacted revision is skipped if a compaction at the hashed revision would remove it. So
// the hash does not depend on the compactor's progress. (An etcd quirk: such versions are included if nothing else
// would remain.)
//
// If the hash is requested at exactly the compacted revision, etcd still returns the hash from before that compaction.
// The compactor keeps the removed versions for that. After a restart, etcd treats that revision like any other, and so
// does this store.
// Owned by the store, on the loop.

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "etcd/store/mvcc/compactor.h"
#include "group/state_machine/state_machine.h"

namespace quorate::etcd::store {

class HashJob {
 public:
  HashJob(const Mvcc& mvcc, const LastCompaction& last_compaction) : mvcc_(mvcc), last_compaction_(last_compaction) {}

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
  using Run = std::vector<Found>;  ///< once it is sorted, the oldest version is at the back

  /// The state of the running HashKV, or the cached result of the last one. A job searches the index for the versions,
  /// sorts them, and combines their checksums.
  struct Progress {
    std::int64_t upto = -1;
    std::int64_t compacted = -2;        ///< the hash omits the versions that a compaction at this revision removes
    std::int64_t store_compacted = -2;  ///< the store's compacted revision when the job began
    bool is_active = false;
    std::uint32_t hash = 0;
    std::string next_key;        ///< the key at which the search resumes
    std::int64_t next_main = 0;  ///< the search has the versions of `next_key` before this revision
    /// The versions that the search has found. Sorting millions at once would block the loop for as long as an
    /// election timeout, so each slice sorts one run. Then the runs form a heap, from which they are merged.
    std::vector<Run> runs;
    std::size_t found = 0;
    std::size_t unsorted_runs = 0;  ///< the first ones
    bool keeps_any = false;
    bool has_found_all = false;
    Revision last_hashed;

    /// True if the hash is the one from before the store's last compaction.
    [[nodiscard]] bool is_before_compaction() const { return compacted != store_compacted; }
  };

  void run_slice();
  void search();
  [[nodiscard]] std::optional<std::int64_t> add_versions(const KeyEntry& entry, std::int64_t first_main,
                                                         std::size_t limit);
  void add_found(const Version& version, bool is_kept);
  void sort_run();
  void combine_checksums();
  [[nodiscard]] Found take_oldest();

  const Mvcc& mvcc_;
  const LastCompaction& last_compaction_;
  Progress job_;
  std::vector<Callback<>> waiting_;
};

}  // namespace quorate::etcd::store
