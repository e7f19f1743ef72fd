#pragma once
// The records of an in-memory store: an ordered map that survives the incarnations of a simulated node.
//
// Invariants:
// 1. crash(n) leaves exactly the flushed batches and the first n batches after them.
// 2. An open cursor sees the records as they were when it was opened.
// 3. All data is in one map. An unflushed batch costs only the values it overwrote, so thousands of stores are cheap.
// Single-threaded. Owned by the simulator or a test. Each incarnation accesses it through a MemoryRecordStore.

#include <cstddef>
#include <cstdint>
#include <deque>
#include <map>
#include <memory>
#include <optional>
#include <utility>
#include <vector>

#include "base/bytes.h"
#include "env/record_store.h"

namespace quorate::env {

class MemoryRecords {
 public:
  MemoryRecords() = default;
  ~MemoryRecords();
  MemoryRecords(const MemoryRecords&) = delete;
  MemoryRecords& operator=(const MemoryRecords&) = delete;

  [[nodiscard]] std::optional<Buffer> find(ByteView key) const;
  void apply(const RecordBatch& batch);
  /// The records with from <= key < to, as they are now. Destroy the cursor before the records.
  [[nodiscard]] std::unique_ptr<RecordCursor> scan(ByteView from, ByteView to);
  /// Like scan(). is_cached() returns true for the first `cached_count` records.
  [[nodiscard]] std::unique_ptr<RecordCursor> select(Selection selection, std::uint64_t cached_count);

  /// The total number of applied batches.
  [[nodiscard]] std::uint64_t applied() const { return applied_; }
  /// Batches applied but not flushed: a crash may remove them.
  [[nodiscard]] std::size_t unflushed() const { return undo_.size(); }
  /// Marks the first `batches` of all batches ever applied as durable.
  void set_flushed(std::uint64_t batches);
  /// Undoes all but the first `surviving` unflushed batches; the rest is then durable. No cursor may be open.
  void crash(std::size_t surviving);

  /// A copy in which all records are durable.
  [[nodiscard]] std::unique_ptr<MemoryRecords> copy() const;

  [[nodiscard]] std::uint64_t bytes() const { return bytes_; }
  [[nodiscard]] std::size_t count() const { return records_.size(); }

 private:
  class Cursor;
  struct Less {
    using is_transparent = void;
    bool operator()(const Buffer& a, const Buffer& b) const { return a.view() < b.view(); }
    bool operator()(const Buffer& a, ByteView b) const { return a.view() < b; }
    bool operator()(ByteView a, const Buffer& b) const { return a < b.view(); }
  };
  using Map = std::map<Buffer, Buffer, Less>;
  /// The undo log of a batch: each changed key with its previous value, in order. nullopt: the key did not exist.
  using Undo = std::vector<std::pair<Buffer, std::optional<Buffer>>>;

  void put(const Buffer& key, const Buffer& value, Undo& undo);
  Map::iterator erase(Map::iterator record, Undo& undo);
  void notify_cursors(const Buffer& key, const std::optional<Buffer>& before);

  Map records_;
  std::deque<Undo> undo_;  ///< one per unflushed batch, oldest first
  std::vector<Cursor*> cursors_;
  std::uint64_t applied_ = 0;
  std::uint64_t bytes_ = 0;
};

}  // namespace quorate::env
