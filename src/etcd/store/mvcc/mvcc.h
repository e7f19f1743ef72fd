#pragma once
// All versions of all keys since the last compaction, and the leases that keys are attached to.
//
// Invariants:
//   1. The changes of the command in progress have the revision revision() + 1. Only that command reads them, until
//      commit().
//   2. Each change has a version in the index, a record in the write buffer or the engine, and an event for the
//   observer.
// Owned by the store, on the loop.

#include <cstdint>
#include <deque>
#include <utility>
#include <vector>

#include "etcd/store/index/key_index.h"
#include "etcd/store/lease_table.h"
#include "etcd/store/loaded_state.h"
#include "etcd/store/mvcc/obsolete_records.h"
#include "etcd/store/records/write_buffer.h"
#include "etcd/store/store.h"

namespace quorate::etcd::store {

class Mvcc {
 public:
  Mvcc(WriteBuffer& write_buffer, StoreObserver& observer, StoreStats& stats, std::size_t max_events)
      : write_buffer_(write_buffer), observer_(observer), stats_(stats), max_events_(max_events) {}
  /// Swaps the keys and leases with those of `loaded`. Uncommitted changes are dropped.
  void adopt(LoadedState& loaded);

  [[nodiscard]] const KeyIndex& index() const { return index_; }
  [[nodiscard]] const LeaseTable& leases() const { return leases_; }
  [[nodiscard]] LeaseTable& leases() { return leases_; }
  [[nodiscard]] KeyEntry* find_live(ByteView key) const {
    KeyEntry* entry = index_.find(key);
    return entry != nullptr && entry->is_live() ? entry : nullptr;
  }
  /// See Store::record_bytes().
  [[nodiscard]] std::uint64_t record_bytes(ByteView key) const {
    const KeyEntry* entry = find_live(key);
    return entry == nullptr ? 0 : entry->latest().size_bytes;
  }
  /// The keys of a lease, as they were before the command in progress.
  [[nodiscard]] std::vector<Buffer> lease_keys(std::int64_t id) const;
  /// The number of keys with a lease that the command in progress has changed.
  [[nodiscard]] std::size_t changed_lease_keys() const { return leases_before_.size(); }
  /// Tombstones that have a record, but no version in the index. A compaction must keep the tombstones of its own
  /// revision for watchers. If they are many, they leave the index all the same, so that their keys' memory is freed.
  [[nodiscard]] const VersionRuns& unindexed() const { return unindexed_; }
  /// True if a compaction at `compacted` keeps the record of `key` at `at`.
  [[nodiscard]] bool is_kept(ByteView key, Revision at, std::int64_t compacted) const;

  [[nodiscard]] std::int64_t revision() const { return revision_; }
  [[nodiscard]] bool has_changes() const { return changes_ > 0; }
  /// The revision of the index, including the changes in progress.
  [[nodiscard]] std::int64_t newest_revision() const { return has_changes() ? revision_ + 1 : revision_; }
  [[nodiscard]] std::int64_t compact_revision() const { return compact_revision_; }
  /// After a restore with a bumped revision: the compacted revision, which has no records because no command created
  /// it. Otherwise -1.
  [[nodiscard]] std::int64_t revision_without_records() const { return revision_without_records_; }
  [[nodiscard]] const RecordsSize& size() const { return size_; }
  [[nodiscard]] std::uint64_t size_bytes() const { return size_.bytes; }
  /// size(), and the removed versions whose records the engine may still have.
  [[nodiscard]] RecordsSize max_stored_size() const { return RecordsSize(size_) += removed_; }
  /// The memory of the keys' lists of older versions.
  [[nodiscard]] std::uint64_t history_bytes() const { return history_bytes_; }
  [[nodiscard]] std::uint64_t memory_bytes() const {
    return index_.memory_bytes() + history_bytes_ + leases_.memory_bytes();
  }
  /// Total size of the revision records read when the state was loaded, plus all later ones. Compaction does not reduce
  /// it.
  [[nodiscard]] std::uint64_t added_bytes() const { return added_bytes_; }
  void hash_into(Hasher& hasher) const;

  /// `effects` may be null.
  void report_effects_to(EffectObserver* effects) { effects_ = effects; }
  void put(ByteView key, ByteView value, std::int64_t lease);
  /// The caller must also call report_deleted(), because only it knows the range.
  void erase(KeyEntry& entry);
  void report_deleted(ByteView key, ByteView range_end, std::int64_t count) const {
    if (effects_ != nullptr && count > 0) {
      effects_->on_deleted(key, range_end, count);
    }
  }
  /// Finishes the command at `index`. If it changed keys, their revision becomes visible.
  void commit(LogIndex index);

  /// Reads below `revision` are rejected from now on. The Compactor removes the old versions.
  void compact(LogIndex index, std::int64_t revision);
  /// Removes the oldest versions of a key from the index, and destroys the entry if none is left. The caller must erase
  /// their records. If the last of them is not obsolete, it keeps its record and joins unindexed().
  void remove_oldest(KeyEntry& entry, std::size_t count);
  /// `index`: the log index of the Compact command.
  void erase_records(const ObsoleteRecords::Erasure& erasure, LogIndex index);
  /// Erases the records of unindexed() that are obsolete at `revision`.
  void remove_unindexed(std::int64_t revision, LogIndex index);
  /// Call it when the engine has the erasures of all removed versions.
  void on_removed_versions_erased() { removed_ = {}; }

 private:
  void count_removed(const RecordsSize& size);
  [[nodiscard]] Version make_version(const NewRecord& record, bool tombstone) const;
  void note_lease(const KeyEntry& entry);
  void add_change(NewRecord record, const Version& at, Event event);

  WriteBuffer& write_buffer_;
  StoreObserver& observer_;
  StoreStats& stats_;
  const std::size_t max_events_;

  KeyIndex index_;
  VersionRuns unindexed_;
  LeaseTable leases_;
  std::int64_t revision_ = 1;
  std::int64_t compact_revision_ = -1;
  std::int64_t revision_without_records_ = -1;
  RecordsSize size_;
  RecordsSize removed_;
  std::uint64_t history_bytes_ = 0;  ///< the sum of KeyEntry::history_bytes()
  std::uint64_t added_bytes_ = 0;

  // ---- the changes in progress
  std::int64_t changes_ = 0;  ///< the number of changes so far, which is also the next sub-revision
  EffectObserver* effects_ = nullptr;
  NewRecord last_record_;
  std::vector<Event> events_;
  std::size_t event_bytes_ = 0;  ///< of the records that `events_` holds
  /// The lease that each changed key had before the command in progress.
  std::deque<std::pair<const KeyEntry*, std::int64_t>> leases_before_;
};

}  // namespace quorate::etcd::store
