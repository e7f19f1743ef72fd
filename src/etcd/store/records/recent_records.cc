#include "etcd/store/records/recent_records.h"

#include "base/assert.h"

namespace quorate::etcd::store {

void RecentRecords::restart(std::int64_t next) {
  blocks_.clear();
  firsts_.clear();
  begin_ = 0;
  next_ = 0;
  first_main_ = next;
  uncollected_bytes_ = 0;
  bytes_ = 0;
}

void RecentRecords::append(Revision at, Buffer block) {
  if (at.sub == 0) {
    QUORATE_ASSERT(at.main == next_main(), "main revisions are dense", at.main, next_main());
    firsts_.push_back(begin_ + blocks_.size());
  }
  QUORATE_ASSERT(
      at.main == next_main() - 1 && begin_ + blocks_.size() == firsts_.back() + static_cast<std::uint64_t>(at.sub),
      "sub-revisions count the changes", at.main, at.sub);
  bytes_ += memory_of(block);
  uncollected_bytes_ += memory_of(block);
  blocks_.push_back(std::move(block));
}

const Buffer* RecentRecords::find(Revision at) const {
  if (at.main < first_main_ || at.main >= next_main()) {
    return nullptr;
  }
  const std::uint64_t number = first_of(at.main) + static_cast<std::uint64_t>(at.sub);
  return number >= begin_ && number < first_of(at.main + 1) ? &blocks_[number - begin_] : nullptr;
}

void RecentRecords::trim() {
  for (; bytes_ > max_bytes_ && begin_ < next_; ++begin_) {
    bytes_ -= memory_of(blocks_.front());
    blocks_.pop_front();
  }
  // The latest main revision stays, because it may still grow.
  for (; firsts_.size() > 1 && firsts_[1] <= begin_; ++first_main_) {
    firsts_.pop_front();
  }
}

}  // namespace quorate::etcd::store
