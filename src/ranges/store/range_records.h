#pragma once
// The records of one replica: those in the record store, and the changes that the store does not have yet.
//
// Invariants:
//   1. Changes reach the store in the order in which they were made.
//   2. A change has a block of its own, so it keeps no block of the network or the log alive.
//   3. Only a read builds the index of the changes. Followers, and ranges that nobody reads, do without.
// Owned by a RangeStateMachine, on the loop. All keys in parameters are without the prefix of records.

#include <cstddef>
#include <cstdint>
#include <map>
#include <memory>
#include <span>
#include <vector>

#include "base/fifo.h"
#include "env/interval_set.h"
#include "env/record_store.h"
#include "ranges/store/pair_cursor.h"
#include "ranges/store/record_format.h"

namespace quorate::ranges {

class RangeRecords {
 public:
  explicit RangeRecords(env::RecordStore& store) : store_(store) {}

  /// From now on the records are those of `space`. Unwritten changes are dropped.
  void reset(const group::RecordSpace& space);
  /// The prefix of all keys.
  [[nodiscard]] const Buffer& space() const { return space_; }

  void put(ByteView key, const records::Value& value);
  void erase(ByteView key);
  /// An empty `to` means no end.
  void erase_range(ByteView from, ByteView to);
  void put_descriptor(const RangeState& state);

  /// How many changes were made. A mark for collect().
  [[nodiscard]] std::uint64_t changes() const { return collected_ + unwritten_.size(); }
  /// Moves the changes before `mark` to `batch`, which the store must get before the next read. Returns their bytes.
  std::size_t collect(std::uint64_t mark, env::RecordBatch& batch);

  /// The value of a pair's record, expired or not. See env::RecordStore::get().
  [[nodiscard]] env::Lookup get(ByteView key, Callback<> ready) const;
  /// See env::RecordStore::prefetch().
  void prefetch(std::span<const ByteView> keys) const;
  /// The pairs with from <= key < to, as they are now. An empty `to` means no end. In a transactional range these are
  /// all its records, and only forward.
  [[nodiscard]] std::unique_ptr<env::RecordCursor> scan(ByteView from, ByteView to, const PairFilter& filter) const;
  /// Like scan(), for one kind of a transactional range's records.
  [[nodiscard]] std::unique_ptr<env::RecordCursor> scan(records::Kind kind, ByteView from, ByteView to,
                                                        const PairFilter& filter) const;
  /// The pairs with these keys, which ascend, as they are now.
  [[nodiscard]] std::unique_ptr<env::RecordCursor> select(std::span<const Buffer> keys, WallTime now) const;

 private:
  using Op = env::RecordBatch::Op;

  [[nodiscard]] const Op& change(std::uint64_t number) const {
    return unwritten_[static_cast<std::size_t>(number - collected_)];
  }
  [[nodiscard]] records::Kind kind_for(ByteView key) const;
  void update_index() const;
  /// The last change of the record, or any erasure if it is erased; null if the store has the record's state.
  [[nodiscard]] const Op* last_change(ByteView record_key) const;
  /// The parts of `whole` that no unwritten erase_range() covers, ascending.
  [[nodiscard]] std::vector<env::Selection::Interval> without_erased(env::Selection::Interval whole) const;

  env::RecordStore& store_;
  Buffer space_;
  KeySpaceKind key_space_ = KeySpaceKind::raw;
  Fifo<Op> unwritten_;
  std::uint64_t collected_ = 0;  ///< the number of the first change in `unwritten_`

  mutable std::uint64_t indexed_ = 0;  ///< the index has the changes before this number
  /// For each record its last put or erasure, unless a later erase_range() covers it. The key is that change's.
  mutable std::map<ByteView, std::uint64_t> last_changes_;
  mutable Fifo<std::uint64_t> erased_ranges_;
  mutable env::IntervalSet erased_;  ///< their union; it points into these changes
};

}  // namespace quorate::ranges
