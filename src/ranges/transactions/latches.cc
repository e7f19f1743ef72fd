#include "ranges/transactions/latches.h"

#include <algorithm>
#include <utility>

#include "base/hash.h"

namespace quorate::ranges {

/// Hashes `key` to a slot. Collisions are harmless: at worst, a commit fetches a new timestamp unnecessarily.
std::size_t Latches::slot_of(ByteView key) {
  Hasher hasher;
  hasher.add(key);
  return static_cast<std::size_t>(hasher.value() % kSlots);
}

void Latches::note(const ReadSet& read) {
  for (const ByteView key : read.keys) {
    mvcc::Timestamp& slot = read_ts_[slot_of(key)];
    slot = std::max(slot, read.ts);
  }
}

Latches::Id Latches::take(RangeId range, std::vector<Buffer> keys) {
  const Latch& latch = latches_.emplace_hint(latches_.end(), ++last_, Latch{range, std::move(keys)})->second;
  for (const Buffer& key : latch.keys) {
    by_key_.emplace(range, key.view(), last_);
  }
  return last_;
}

void Latches::release(Id id) {
  const auto latch = latches_.extract(id);
  for (const Buffer& key : latch.mapped().keys) {
    by_key_.erase({latch.mapped().range, key.view(), id});
  }
}

mvcc::Timestamp Latches::lowest_commit_ts() const {
  mvcc::Timestamp lowest = 0;
  for (const auto& [id, latch] : latches_) {
    lowest = mvcc::earlier_of(lowest, latch.commit_ts);
  }
  return lowest;
}

Latches::Id Latches::blocker_of(RangeId range, const ReadSet& read, Id last) const {
  const auto first_from = [&](ByteView from, auto is_read) {
    for (auto one = by_key_.lower_bound({range, from, 0}); one != by_key_.end(); ++one) {
      const auto& [its_range, key, id] = *one;
      if (its_range != range || !is_read(key)) {
        break;
      }
      if (id <= last && latches_.at(id).commit_ts <= read.ts) {
        return id;
      }
    }
    return Id();
  };
  if (read.interval) {
    const ByteView to = read.interval->to;
    return first_from(read.interval->from, [to](ByteView key) { return to.empty() || key < to; });
  }
  for (const ByteView wanted : read.keys) {
    if (const Id id = first_from(wanted, [wanted](ByteView key) { return key == wanted; }); id != 0) {
      return id;
    }
  }
  return 0;
}

}  // namespace quorate::ranges
