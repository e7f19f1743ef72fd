#pragma once
// Orders reads and one-phase or async commits of the same keys. The log alone is not enough, because a read does not
// see a commit that is still being replicated. Tracks the highest read timestamp of each key, and the commits in
// progress.
//
// Invariants:
//   1. read_ts() is at least the timestamp of every recorded read of the key. Keys share hash slots, so it may be
//      higher.
//   2. A read is blocked by each commit of its keys that began before the read was recorded, and whose timestamp may be
//      at or below the read's.
// A plain value type.

#include <cstdint>
#include <map>
#include <set>
#include <tuple>
#include <vector>

#include "ranges/store/descriptor.h"
#include "ranges/transactions/read_set.h"

namespace quorate::ranges {

class Latches {
 public:
  /// Latches are numbered from 1, in the order in which they are taken.
  using Id = std::uint64_t;

  /// Records a point read.
  void note(const ReadSet& read);
  [[nodiscard]] mvcc::Timestamp read_ts(ByteView key) const { return read_ts_[slot_of(key)]; }

  /// Takes a latch on `keys` for a commit whose timestamp is not known yet.
  [[nodiscard]] Id take(RangeId range, std::vector<Buffer> keys);
  void set_commit_ts(Id id, mvcc::Timestamp commit_ts) { latches_.at(id).commit_ts = commit_ts; }
  void release(Id id);
  [[nodiscard]] Id last() const { return last_; }
  /// The lowest timestamp that was set for a latch; 0 if there is none.
  [[nodiscard]] mvcc::Timestamp lowest_commit_ts() const;

  /// Returns a latch that the read must wait for, or 0. `last` is the value of last() when the read was recorded. Later
  /// latches do not block the read, because their commits get a higher timestamp.
  [[nodiscard]] Id blocker_of(RangeId range, const ReadSet& read, Id last) const;

 private:
  struct Latch {
    RangeId range;
    std::vector<Buffer> keys;
    mvcc::Timestamp commit_ts = 0;
  };
  static constexpr std::size_t kSlots = 16'384;
  [[nodiscard]] static std::size_t slot_of(ByteView key);

  std::vector<mvcc::Timestamp> read_ts_ = std::vector<mvcc::Timestamp>(kSlots);
  std::map<Id, Latch> latches_;
  std::set<std::tuple<RangeId, ByteView, Id>> by_key_;  ///< the keys point into `latches_`
  Id last_ = 0;
};

}  // namespace quorate::ranges
