#pragma once
// Decides when a large store saves its key index to a file (docs/internals/design/storage.md). The store's meta
// record contains the "head" (IndexHead), which identifies the current index file.
//
// A save appends the versions that the file lacks. Once the file has too many such runs, or too many compacted
// versions, a save rewrites it instead, under the other name.
//
// Invariants:
//   1. The store must not let a compaction remove a version while is_rewriting().
//   2. A new head is set only once its file is durable. It passes through the write buffer, so it stays ordered with
//      the erasures of compaction.
//   3. A save begins only after the engine has flushed the head of the last rewrite. So it never replaces a file that
//      recovery needs.
//   4. A failed save is not fatal. The store then has no saved index, and retries after a compaction or more writes.
// Owned by the store, on the loop. The `index` parameters are the log index of the latest command, finished or not.

#include <cstdint>
#include <optional>

#include "etcd/store/mvcc/mvcc.h"
#include "etcd/store/saved_index/file_writer.h"

namespace quorate::etcd::store {

class IndexSaver {
 public:
  IndexSaver(GroupId group, const Mvcc& mvcc, WriteBuffer& write_buffer, env::RecordStore& records,
             SavedIndexOptions options, StoreStats& stats)
      : group_(group), mvcc_(mvcc), write_buffer_(write_buffer), records_(records), options_(options), stats_(stats) {}
  /// Must be called after the keys are replaced by those of `loaded`.
  void restart(const LoadedState& loaded);

  /// True if the index should be saved, because a restart would otherwise have to read too many records.
  [[nodiscard]] bool is_due() const;
  [[nodiscard]] bool is_saving() const { return writer_.has_value(); }
  [[nodiscard]] bool is_rewriting() const { return is_saving() && writer_->is_first_run(); }
  /// For env::share_of(). It rises with the records that a start would read while a save is in progress.
  [[nodiscard]] double urgency() const;
  /// The revision of the saved index. A compaction must not remove versions above it, or the next start could not use
  /// that index and would have to read all records.
  [[nodiscard]] std::int64_t removable_revision() const { return saved_ ? saved_->revision : INT64_MAX; }

  /// Begins saving the key index, unless the previous save's IndexHead is not durable yet. Unless may_save(), it
  /// removes the saved index instead. `is_compacting`: the index lacks records that the engine still has, so the file
  /// cannot be rewritten.
  void try_to_begin(LogIndex index, bool is_compacting);
  /// Finishes the save if its file is complete or has failed. Returns true in that case.
  [[nodiscard]] bool end_if_done(LogIndex index);
  /// Called when compaction has removed all records that are obsolete at `revision`.
  void on_removed(std::int64_t revision, LogIndex index);
  /// Continues a save, by more steps if it is urgent. Also writes the changes made by background work, such as
  /// compaction, to the engine. Otherwise they would stay buffered, because the runtime never calls collect() on an
  /// idle store.
  void write();

 private:
  /// A saved index must list every record, which it cannot while some have left the index.
  [[nodiscard]] bool may_save() const { return mvcc_.size_bytes() >= options_.min_bytes && mvcc_.unindexed().empty(); }
  [[nodiscard]] bool is_mostly_compacted() const { return saved_->rows >= 2 * mvcc_.size().records; }
  [[nodiscard]] bool needs_rewrite() const;
  [[nodiscard]] std::uint64_t bytes_between_saves() const { return 2 * options_.min_bytes; }
  void remove_file(std::uint8_t file);
  void set_head(const std::optional<IndexHead>& head, LogIndex index);
  /// Ignores errors: here a failed flush only slows the next start, and the storage engine reports it to the node.
  void on_flushed(std::uint64_t, Status) { --running_flushes_; }

  const GroupId group_;
  const Mvcc& mvcc_;
  WriteBuffer& write_buffer_;
  env::RecordStore& records_;
  const SavedIndexOptions options_;
  StoreStats& stats_;

  std::optional<IndexHead> saved_;
  std::optional<IndexFileWriter> writer_;  ///< the save in progress
  /// Mvcc::added_bytes() when the last save began. While it is unset, a large store saves its index immediately.
  std::optional<std::uint64_t> added_bytes_at_save_;
  std::uint64_t saved_added_bytes_ = 0;  ///< the same for the last save that has ended
  bool is_head_new_ = false;             ///< the IndexHead names another file, and no flush has started since
  int running_flushes_ = 0;
  /// The first save after a start appends. So restarts that interrupt each rewrite leave no more unsaved than one does.
  bool has_saved_since_start_ = false;
};

}  // namespace quorate::etcd::store
