#pragma once
// The interface between state machines and a storage engine: an ordered map from bytes to bytes.
//
// Invariants: 1. a batch is applied atomically.
//             2. after a crash the store contains a prefix of its batches, including every batch up to the last
//                completed flush.
//             3. reads see every batch written before them.
// The keys of state machines begin with (group, generation), big-endian; the owner of the storage chooses them.
// Single-threaded: the engine runs its own threads inside the adapter and calls back on the loop.

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "base/assert.h"
#include "base/bytes.h"
#include "base/callback.h"
#include "base/result.h"
#include "env/pacing.h"

namespace quorate::env {

/// Changes that are applied together, in order.
struct RecordBatch {
  struct Op {
    enum class Kind : std::uint8_t { put, erase, erase_range, move };
    Kind kind = Kind::put;
    Buffer key;  ///< for erase_range and move: the first key of the range
    /// For erase_range: the exclusive end of the range; for move: the new prefix, followed by the exclusive end.
    Buffer value;
  };
  std::vector<Op> ops;

  void put(Buffer key, Buffer value) { ops.push_back({Op::Kind::put, std::move(key), std::move(value)}); }
  void erase(Buffer key) { ops.push_back({Op::Kind::erase, std::move(key), {}}); }
  void erase_range(Buffer from, Buffer to) { ops.push_back({Op::Kind::erase_range, std::move(from), std::move(to)}); }
  /// Moves the records with from <= key < to, which must share one space (16-byte key prefix), to the space `space`.
  /// They replace the records in that interval of the target. No data is copied. Only RemappingStore supports this.
  void move(Buffer from, const Buffer& to, const Buffer& space) {
    ops.push_back({Op::Kind::move, std::move(from), Buffer::copy_of(std::string(space.view()).append(to.view()))});
  }
  [[nodiscard]] bool empty() const { return ops.empty(); }
};

/// The records that a cursor visits.
struct Selection {
  /// The keys with from <= key < to. If `to` is empty: only the key `from`.
  struct Interval {
    std::string from{};
    std::string to{};
  };
  std::vector<Interval> intervals{};  ///< in visiting order, which need not be sorted
  bool is_backward = false;           ///< each interval is visited in descending key order
  bool fills_cache = true;            ///< a hint, false for long scans; the RocksDB store ignores it
  /// Keeps all intervals pinned so that jump_to() can be used; forward cursors only.
  bool may_jump = false;
};

/// The result of a non-blocking read: a value, no record, or "retry after the callback".
struct Lookup {
  enum class State : std::uint8_t { value, absent, pending };
  State state = State::absent;
  Buffer value;
};

/// A cursor over a pinned, ordered view. It may block on the disk, so it is meant for recovery, background work and
/// reader threads.
class RecordCursor {
 public:
  virtual ~RecordCursor() = default;
  /// True if the cursor is positioned on a record. Check this before any other call.
  [[nodiscard]] virtual bool valid() const = 0;
  [[nodiscard]] virtual ByteView key() const = 0;    ///< valid until next()
  [[nodiscard]] virtual ByteView value() const = 0;  ///< valid until next()
  virtual void next() = 0;
  /// An error if the scan ended early because of a damaged or unreadable record.
  [[nodiscard]] virtual Status status() const = 0;
  /// Never blocks. True if the following valid() and next() will not block either, so the loop may call them.
  [[nodiscard]] virtual bool is_cached() { return false; }
  /// Restricts the cursor to `interval`, within the same pinned view. The interval may precede the current record, but
  /// must be contained in one interval of the Selection. Never blocks.
  virtual void jump_to(const Selection::Interval& /*interval*/) { QUORATE_UNREACHABLE("this cursor cannot jump"); }
};

/// Consecutive records of a cursor. `bytes` holds their keys and values, concatenated.
struct RecordPage {
  struct Sizes {
    std::uint32_t key = 0;
    std::uint32_t value = 0;
  };
  std::string bytes;
  std::vector<Sizes> sizes;
  bool is_last = false;  ///< the cursor is exhausted
};

/// Reads records from the cursor until they total about `max_bytes` (at least one record). May block.
[[nodiscard]] inline Result<RecordPage> read_page(RecordCursor& cursor, std::size_t max_bytes) {
  RecordPage page;
  for (; cursor.valid() && (page.sizes.empty() || page.bytes.size() < max_bytes); cursor.next()) {
    const ByteView key = cursor.key();
    const ByteView value = cursor.value();
    page.sizes.push_back({static_cast<std::uint32_t>(key.size()), static_cast<std::uint32_t>(value.size())});
    page.bytes.append(key);
    page.bytes.append(value);
  }
  page.is_last = !cursor.valid();
  QUORATE_TRY(cursor.status());
  return page;
}

/// The values of some records, in the order of their keys.
using RecordValues = std::vector<Buffer>;

enum class FreeSpace : std::uint8_t { ample, low, critical };

class RecordStore {
 public:
  virtual ~RecordStore() = default;

  /// Never blocks. If the result is `pending`, the record is being fetched, and `ready` is called on the loop when
  /// get() can be retried. `ready` must be set; it is not called for other results.
  [[nodiscard]] virtual Lookup get(ByteView key, Callback<> ready) = 0;
  /// A hint: get() will soon be called for these keys. The store may load them into its cache, on other threads.
  virtual void prefetch(std::vector<std::string> /*keys*/) {}
  /// Blocking read, for recovery.
  [[nodiscard]] virtual Result<std::optional<Buffer>> get_blocking(ByteView key) = 0;
  /// The records with from <= key < to at this moment; later batches are not visible.
  [[nodiscard]] virtual std::unique_ptr<RecordCursor> scan(ByteView from, ByteView to) = 0;
  /// Like scan(), for client reads. Only stores that can back the ranges service implement it.
  [[nodiscard]] virtual std::unique_ptr<RecordCursor> select(Selection /*selection*/) {
    QUORATE_UNREACHABLE("this store has only scan()");
  }

  /// Reads the next page of the cursor on another thread, then calls `done` on the loop in a later iteration. Until
  /// then only the store may use the cursor.
  virtual void read_page_async(std::shared_ptr<RecordCursor> cursor, std::size_t max_bytes,
                               Callback<Result<RecordPage>> done) = 0;
  /// Like read_page_async(), but for a read that a client is waiting for: it does not queue behind snapshots and other
  /// long scans.
  virtual void read_page_for_client(std::shared_ptr<RecordCursor> cursor, std::size_t max_bytes,
                                    Callback<Result<RecordPage>> done) {
    read_page_async(std::move(cursor), max_bytes, done);
  }

  /// Like read_page_async(), but for a backup: it is paced, and delays no other read.
  virtual void read_page_in_background(std::shared_ptr<RecordCursor> cursor, std::size_t max_bytes,
                                       Callback<Result<RecordPage>> done) {
    read_page_async(std::move(cursor), max_bytes, done);
  }

  /// Reads the records with these keys on another thread, then calls `done` on the loop. A store that does not block
  /// calls `done` immediately. The keys must be in ascending order, and should exist: missing keys are omitted from the
  /// result.
  virtual void read_async(std::vector<Buffer> keys, Callback<Result<RecordValues>> done);

  /// Applies the batch in memory; a later flush makes it durable. Fails only if the engine cannot continue.
  [[nodiscard]] virtual Status write(RecordBatch batch) = 0;
  /// Makes everything written before the call durable, on another thread; then calls `done` on the loop.
  virtual void flush(Callback<Status> done) = 0;
  /// Rereads all data on disk, slowly and on another thread, and verifies the checksums. Then calls `done` on the loop;
  /// an ErrorCode::corrupt error says where the damage is. One call at a time. Does nothing in a store without a disk.
  virtual void verify(Callback<Status> done) { done(Status()); }
  /// Calls `done` on the loop once the callbacks of all earlier calls have run, except that of verify(). The owners of
  /// those callbacks may then be destroyed. A store that always completes synchronously has nothing to wait for.
  virtual void drain(Callback<> done) { done(); }
  /// Call it periodically. Frees the disk space of erased and replaced records in the background, if that is worth the
  /// work. The less space is free, the more work it is worth.
  virtual void reclaim_space(FreeSpace /*free*/) {}
  /// Paces the background work of the engine's threads until the next call.
  virtual void set_headroom(const Headroom& /*headroom*/) {}
  /// Frees that space now, and then calls `done` on the loop.
  virtual void defragment(std::function<void(const Status&)> done) { done(Status()); }
  /// True while the engine cannot keep up: callers delay new proposals.
  [[nodiscard]] virtual bool stalled() const = 0;
  /// May be true while stalled(), if the engine only waits for a compaction and has room left.
  [[nodiscard]] virtual bool accepts_small_writes() const { return !stalled(); }
  /// True while so many writes wait for a flush or a compaction that even committed entries must not be applied.
  [[nodiscard]] virtual bool is_saturated() const { return false; }
  /// Estimated size on disk, for quotas and status.
  [[nodiscard]] virtual std::uint64_t size_bytes() const = 0;
};

inline void RecordStore::read_async(std::vector<Buffer> keys, Callback<Result<RecordValues>> done) {
  RecordValues values;
  for (const Buffer& key : keys) {
    const Result<std::optional<Buffer>> value = get_blocking(key.view());
    if (!value) {
      done(std::unexpected(value.error()));
      return;
    }
    if (value->has_value()) {
      values.push_back(**value);
    }
  }
  done(std::move(values));
}

}  // namespace quorate::env
