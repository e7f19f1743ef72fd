#pragma once
// An in-memory buffer of the most recent records: all that the engine does not have yet, plus older ones up to a byte
// limit. Recently written records are thus read without the engine.
//
// Invariants:
//   1. Records are in revision order, and the oldest are removed first. Finding a record is O(1), because main
//      revisions are consecutive and sub-revisions count from 0.
//   2. A record is removed only after collect() has passed it on to be written to the engine.
//   3. After trim(), the records that collect() has passed on are within the byte limit.
// Owned by the store.

#include <algorithm>
#include <cstdint>

#include "base/bytes.h"
#include "etcd/store/index/key_entry.h"
#include "etcd/store/records/ring_buffer.h"

namespace quorate::etcd::store {

class RecentRecords {
 public:
  RecentRecords(std::int64_t next_main, std::size_t max_bytes) : max_bytes_(max_bytes) { restart(next_main); }

  /// Clears the buffer, as if everything below `next_main` had been collected and removed.
  void restart(std::int64_t next_main);
  /// Adds the next record: the next sub-revision of the latest main revision, or the first of a new one.
  void append(Revision at, Buffer block);
  /// The record's block (key and value), or null.
  [[nodiscard]] const Buffer* find(Revision at) const;

  /// Calls visit(block) for each uncollected record up to main revision `last`, so that it can be written to the
  /// engine. Stops when `budget` is used up, so a large revision takes several calls. Returns true once all these
  /// records are collected.
  template <class Visit>
  bool collect(std::int64_t last, std::size_t& budget, Visit visit) {
    for (const std::uint64_t end = end_of(last); next_ < end; ++next_) {
      if (budget == 0) {
        return false;
      }
      const Buffer& block = blocks_[next_ - begin_];
      budget -= std::min(budget, block.size() + kRecordCost);
      uncollected_bytes_ -= memory_of(block);
      visit(block);
    }
    return true;
  }
  /// Evicts the oldest records until the rest fit the byte limit, but only those already collected into a write batch.
  /// Call it only after the storage engine has received that batch.
  void trim();
  [[nodiscard]] std::size_t bytes() const { return bytes_; }
  [[nodiscard]] std::size_t uncollected_bytes() const { return uncollected_bytes_; }
  /// The block, its reference count, and its places in the queues.
  [[nodiscard]] static std::size_t memory_of(const Buffer& block) { return block.size() + 100; }

 private:
  /// The cost of writing one record to the engine, expressed as the bytes that could be copied in the same time.
  static constexpr std::size_t kRecordCost = 400;

  [[nodiscard]] std::int64_t next_main() const { return first_main_ + static_cast<std::int64_t>(firsts_.size()); }
  /// The sequence number of the main revision's first record.
  [[nodiscard]] std::uint64_t first_of(std::int64_t main) const {
    return main >= next_main() ? begin_ + blocks_.size() : firsts_[static_cast<std::size_t>(main - first_main_)];
  }
  [[nodiscard]] std::uint64_t end_of(std::int64_t main) const { return main < first_main_ ? 0 : first_of(main + 1); }

  RingBuffer<Buffer> blocks_;
  RingBuffer<std::uint64_t> firsts_;  ///< for each main revision, the sequence number of its first record
  std::uint64_t begin_ = 0;           ///< sequence number of blocks_[0]
  std::int64_t first_main_ = 0;       ///< main revision of firsts_[0]
  std::uint64_t next_ = 0;            ///< sequence number of the first uncollected record
  std::size_t bytes_ = 0;
  std::size_t uncollected_bytes_ = 0;
  std::size_t max_bytes_ = 0;
};

}  // namespace quorate::etcd::store
