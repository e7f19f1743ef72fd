#pragma once
// The records of one replica: the contents of the record store, plus the changes not yet written to it.
//
// Invariants:
//   1. Changes reach the store in the order in which they were made.
//   2. A change owns a copy of its bytes, so it does not pin a network or log buffer.
//   3. The index of the changes is built lazily by reads, so followers and unread ranges do not pay for it.
// Owned by a RangeStateMachine, on the loop. Key parameters do not include the record prefix.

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
#include "ranges/store/scan_gaps.h"

namespace quorate::ranges {

class RangeRecords {
 public:
  explicit RangeRecords(env::RecordStore& store) : store_(store) {}

  /// Switches to the records of `space`. Unwritten changes are dropped.
  void reset(const group::RecordSpace& space);
  /// The prefix of all of this range's keys in the record store.
  [[nodiscard]] const Buffer& space() const { return space_; }

  void put(ByteView key, const records::Value& value);
  void erase(ByteView key);
  /// Erases the keys in [from, to). An empty `to` means no upper bound.
  void erase_range(ByteView from, ByteView to);
  void put_descriptor(const RangeState& state);

  /// The number of changes so far. Pass it to collect() later, to collect exactly the changes made up to now.
  [[nodiscard]] std::uint64_t changes() const { return collected_ + unwritten_.size(); }
  /// Moves the changes made before `mark` (an earlier value of changes()) to `batch`, and returns their size in bytes.
  /// `batch` must be submitted to the store before the next read.
  std::size_t collect(std::uint64_t mark, env::RecordBatch& batch);

  /// Looks up the record of `key`, even if the pair has expired. See env::RecordStore::get().
  [[nodiscard]] env::Lookup get(ByteView key, Callback<> ready) const;
  /// See env::RecordStore::prefetch().
  void prefetch(std::span<const ByteView> keys) const;
  /// A point-in-time cursor over the pairs in [from, to). An empty `to` means no end. In a transactional range it
  /// covers all kinds of records, and can only move forward.
  [[nodiscard]] std::unique_ptr<env::RecordCursor> scan(ByteView from, ByteView to, const PairFilter& filter) const;
  /// Like scan(), for one kind of a transactional range's records.
  [[nodiscard]] std::unique_ptr<env::RecordCursor> scan(records::Kind kind, ByteView from, ByteView to,
                                                        const PairFilter& filter) const;
  /// Like scan() of the pairs or heads, for a client. It may omit keys at its start that are absent in `view`.
  [[nodiscard]] std::unique_ptr<env::RecordCursor> scan_present(ByteView from, ByteView to, const PairFilter& filter,
                                                                const ScanGaps::View& view) const;
  /// A point-in-time cursor over the pairs with these keys, which must be sorted.
  [[nodiscard]] std::unique_ptr<env::RecordCursor> select(std::span<const Buffer> keys, WallTime now) const;

 private:
  using Op = env::RecordBatch::Op;

  [[nodiscard]] const Op& change(std::uint64_t number) const {
    return unwritten_[static_cast<std::size_t>(number - collected_)];
  }
  [[nodiscard]] records::Kind kind_for(ByteView key) const;
  void update_index() const;
  [[nodiscard]] std::unique_ptr<env::RecordCursor> open(env::Selection::Interval whole, const PairFilter& filter) const;
  /// The last unwritten change of the record. If that was an erase_range(), returns some range erasure, not
  /// necessarily the one that covers the record. Null if the store is up to date for this record.
  [[nodiscard]] const Op* last_change(ByteView record_key) const;
  /// The parts of `whole` that no unwritten erase_range() covers, ascending.
  [[nodiscard]] std::vector<env::Selection::Interval> without_erased(env::Selection::Interval whole) const;

  env::RecordStore& store_;
  Buffer space_;
  KeySpaceKind key_space_ = KeySpaceKind::raw;
  Fifo<Op> unwritten_;
  /// The number of changes already taken for the record store; also the sequence number of the first change in
  /// `unwritten_`.
  std::uint64_t collected_ = 0;

  mutable std::uint64_t indexed_ = 0;  ///< `last_changes_` includes the changes numbered below this
  /// Maps a record key to the number of its last put or erasure, unless a later erase_range() covers the key. The map
  /// key points into the bytes of that change.
  mutable std::map<ByteView, std::uint64_t> last_changes_;
  mutable Fifo<std::uint64_t> erased_ranges_;
  mutable env::IntervalSet erased_;  ///< the union of `erased_ranges_`; points into the bytes of those changes
  mutable ScanGaps gaps_;
};

}  // namespace quorate::ranges
