#pragma once
// Decides when a large store saves its key index, and which file the meta record names
// (docs/internals/decisions/saved-index.md).
//
// Invariants:
//   1. The owner lets no compaction remove a version while is_saving().
//   2. A head is set when its file is durable. It goes through the journal, in order with the erasures of compactions.
//   3. A save begins when the engine has flushed the last head. So it replaces no file that a start would need.
//   4. A failed save stops nothing. The store has no saved index then, and tries again after a compaction or
//      more writes.
// Owned by the store, on the loop. `index` in the calls is the log index of the newest command, finished or not.

#include <cstdint>
#include <optional>

#include "etcd/store/mvcc/mvcc.h"
#include "etcd/store/saved_index/file_writer.h"

namespace quorate::etcd::store {

class IndexSaver {
 public:
  IndexSaver(GroupId group, const Mvcc& mvcc, WriteBuffer& write_buffer, env::RecordStore& records, SavedIndexOptions options,
             StoreStats& stats)
      : group_(group), mvcc_(mvcc), write_buffer_(write_buffer), records_(records), options_(options), stats_(stats) {}
  /// Call it when the keys were replaced by those of `loaded`.
  void restart(const LoadedState& loaded);

  /// True if a start would read too many records.
  [[nodiscard]] bool is_due() const;
  [[nodiscard]] bool is_saving() const { return writer_.has_value(); }
  /// A compaction must not remove versions above this revision, or the next start would have to read everything.
  [[nodiscard]] std::int64_t removable_revision() const { return saved_ ? saved_->revision : INT64_MAX; }

  /// Begins a save, unless the last head is not durable yet. If the store is small, it only removes the saved index.
  void try_to_begin(LogIndex index);
  /// Ends the save if its file is complete, or has failed. True if it did.
  [[nodiscard]] bool end_if_done(LogIndex index);
  /// A pass of the compactor has removed all that is obsolete at `revision`.
  void on_removed(std::int64_t revision, LogIndex index);
  /// Gives the engine what the last slice has made, if the store is large. An idle store is never collected.
  void write();

 private:
  [[nodiscard]] bool is_small() const { return mvcc_.size_bytes() < options_.min_bytes; }
  void remove_file(std::uint8_t file);
  void set_head(const std::optional<IndexHead>& head, LogIndex index);
  /// A failed flush only makes the next start slower. The engine reports it to the node.
  void on_flushed(std::uint64_t, Status) { --running_flushes_; }

  const GroupId group_;
  const Mvcc& mvcc_;
  WriteBuffer& write_buffer_;
  env::RecordStore& records_;
  const SavedIndexOptions options_;
  StoreStats& stats_;

  std::optional<IndexHead> saved_;
  std::optional<IndexFileWriter> writer_;  ///< the save in progress
  /// Mvcc::added_bytes() when the last save began. Nothing: a large store saves at once.
  std::optional<std::uint64_t> added_bytes_at_save_;
  bool is_head_new_ = false;  ///< no flush has begun for it
  int running_flushes_ = 0;
};

}  // namespace quorate::etcd::store
