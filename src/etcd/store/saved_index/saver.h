#pragma once
// Saves the key index of a large store, page by page, while commands go on (docs/internals/decisions/saved-index.md).
//
// Invariants:
//   1. A save has the versions up to the revision at its beginning. Later commands do not change them, and the owner
//      lets no compaction remove any while is_saving().
//   2. Everything goes through the journal, so the engine gets it in order with the erasures of compactions.
//   3. The head follows the pages, and the earlier save is erased after that.
// Owned by the store, on the loop. `index` in the calls is the log index of the newest command, finished or not.

#include <cstdint>
#include <optional>
#include <string>

#include "etcd/store/mvcc/mvcc.h"
#include "etcd/store/saved_index/format.h"

namespace quorate::kv {

class IndexSaver {
 public:
  IndexSaver(const Mvcc& mvcc, Journal& journal, env::RecordStore& records, SavedIndexLimits limits, StoreStats& stats)
      : mvcc_(mvcc), journal_(journal), records_(records), limits_(limits), stats_(stats) {}
  /// Call it when the keys were replaced by those of `image`.
  void restart(const Image& image);

  /// True if a start would read too many records.
  [[nodiscard]] bool is_due() const;
  [[nodiscard]] bool is_saving() const { return save_.has_value(); }
  /// A compaction must not remove versions above this revision, or the next start would have to read everything.
  [[nodiscard]] std::int64_t removable_revision() const { return saved_ ? saved_->revision : INT64_MAX; }

  /// Begins a save. If the store is small, it only erases the saved index.
  void begin(LogIndex index);
  /// Saves one page.
  void step(LogIndex index);
  /// A pass of the compactor has removed all that is obsolete at `revision`.
  void on_removed(std::int64_t revision, LogIndex index);
  /// Gives the engine what the last slice has made, if the store is large. An idle store is never collected.
  void write();

 private:
  struct Save {
    IndexHead head;
    std::string next_key{};
    std::size_t next_version = 0;  ///< of that key
  };

  /// True if the index has ended.
  [[nodiscard]] bool fill(IndexPageWriter& page);
  void set_head(const std::optional<IndexHead>& head, LogIndex index);
  /// A failed flush only makes the next start slower. The engine reports it to the node.
  void on_flushed(std::uint64_t, Status) {}

  const Mvcc& mvcc_;
  Journal& journal_;
  env::RecordStore& records_;
  const SavedIndexLimits limits_;
  StoreStats& stats_;

  std::optional<IndexHead> saved_;
  std::optional<Save> save_;               ///< in progress
  std::uint64_t added_bytes_at_save_ = 0;  ///< Mvcc::added_bytes() when the last save began
  bool has_unused_index_ = false;          ///< see Image
  bool is_head_new_ = false;               ///< it has changed since the last write()
};

}  // namespace quorate::kv
