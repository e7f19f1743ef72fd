#pragma once
// Buffers, in log order, the changes that applied commands have made, until they are written to the storage engine.
//
// Invariants:
//   1. A change is written to the engine only when its entry is durable. Revision records are the exception:
//      recovery erases those above the meta record's revision, so they may be written at any time.
//   2. Each batch from collect() ends with the meta record, which holds an applied index. The engine then has all
//      changes up to that index.
//   3. The revision records that the engine lacks take about `max_unwritten_bytes` at most, however large a command is.
// Owned by the store.

#include <cstdint>
#include <utility>

#include "env/record_store.h"
#include "etcd/store/records/recent_records.h"
#include "etcd/store/records/record.h"
#include "etcd/store/records/ring_buffer.h"

namespace quorate::etcd::store {

class WriteBuffer {
 public:
  WriteBuffer(GroupId group, env::RecordStore& records, std::size_t recent_bytes, std::size_t max_unwritten_bytes)
      : records_(records),
        max_unwritten_bytes_(max_unwritten_bytes),
        keys_({group, group::kFirstGeneration}),
        recent_(2, recent_bytes) {}
  /// Clears the buffer and switches to the records of `space`. `state` and `index_head` (see encode_meta()) are the
  /// contents of the meta record stored in that space.
  void restart(group::RecordSpace space, const Meta& state, Buffer index_head);

  [[nodiscard]] const RecordKeys& keys() const { return keys_; }
  [[nodiscard]] const RecentRecords& recent() const { return recent_; }
  [[nodiscard]] bool is_collected(LogIndex applied) const { return applied == collected_ && states_.empty(); }

  /// May write the earlier revision records to the engine, so they must not change any more.
  void add_revision(Revision at, Buffer block);
  /// Records the store's state after a command. Call it after each command that changed the revision or the compacted
  /// revision.
  void add_state(const Meta& state) { states_.push_back(state); }
  /// put() and erase() buffer a change to a non-revision record, made by the log entry at `index`.
  void put(LogIndex index, Buffer key, Buffer value) {
    ops_.push_back({index, {Op::Kind::put, std::move(key), std::move(value)}});
  }
  void erase(LogIndex index, Buffer key) { ops_.push_back({index, {Op::Kind::erase, std::move(key), {}}}); }
  void erase_revision(LogIndex index, Revision at);
  void erase_revisions(LogIndex index, Revision first, Revision end);
  /// False if all erasures of revisions have left the buffer.
  [[nodiscard]] bool has_erasures() const { return ops_up_to_last_erasure_ > 0; }
  /// Sets the encoded IndexHead, which identifies the file with the saved key index. It is written to the meta record
  /// once collect() has taken the log entry at `index` and all earlier changes.
  void set_index_head(LogIndex index, Buffer head) { put(index, {}, std::move(head)); }
  /// The encoded IndexHead (which identifies the saved key index file) in the last batch for the engine.
  [[nodiscard]] const Buffer& written_index_head() const { return index_head_; }

  /// Moves the records of entries up to `applied`, which must be durable, to `batch`. See StateMachine::collect().
  [[nodiscard]] LogIndex collect(LogIndex applied, env::RecordBatch& batch);
  /// Writes changes that background work, such as compaction, has made for entries that were already collected. If the
  /// write fails, the changes stay buffered, and the runtime sees the error when it writes its next batch.
  void write_late_changes();

 private:
  using Op = env::RecordBatch::Op;
  struct IndexedOp {
    LogIndex index;
    Op op;  ///< if the key is empty, the value is for the meta record, and comes from set_index_head()
  };

  /// Adds the buffered ops up to log index `collected_`, and the meta record, to `batch`. Returns the number of ops.
  std::size_t add_changes(env::RecordBatch& batch);
  void forget_changes(std::size_t count);
  void add_meta(env::RecordBatch& batch) const;
  void write_early(std::int64_t last);

  env::RecordStore& records_;
  const std::size_t max_unwritten_bytes_;
  env::RecordBatch failed_;  ///< a batch of write_early() that the engine refused; the next collect() repeats it
  RecordKeys keys_;
  RecentRecords recent_;
  RingBuffer<Meta> states_;
  RingBuffer<IndexedOp> ops_;
  std::size_t ops_up_to_last_erasure_ = 0;
  LogIndex collected_;
  Meta collected_state_;
  Buffer index_head_;
};

}  // namespace quorate::etcd::store
