#include "etcd/store/range_count_cache.h"

namespace quorate::etcd::store {
namespace {

constexpr std::size_t kMaxCachedCounts = 128;
constexpr std::size_t kMaxPageKeyBytes = 4096;  ///< ranges with longer bounds are not cached, to limit memory

}  // namespace

void RangeCountCache::add(const KeyRange& range, std::int64_t revision, std::int64_t count) {
  if (range.from.size() + range.to.size() > kMaxPageKeyBytes) {
    return;
  }
  Known& known = next_ < known_.size() ? known_[next_] : known_.emplace_back();
  known = {revision, std::string(range.from), std::string(range.to), count};
  next_ = (next_ + 1) % kMaxCachedCounts;
}

const RangeCountCache::Known* RangeCountCache::find(const KeyRange& range, std::int64_t revision) const {
  const Known* best = nullptr;
  for (const Known& known : known_) {
    const bool covers_range = known.revision == revision && known.to == range.to && known.from <= range.from;
    if (covers_range && (best == nullptr || known.from > best->from)) {
      best = &known;
    }
  }
  return best;
}

}  // namespace quorate::etcd::store
