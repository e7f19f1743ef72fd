#include "etcd/store/page_counts.h"

namespace quorate::kv {
namespace {

constexpr std::size_t kMostPageCounts = 128;
constexpr std::size_t kMostPageKeyBytes = 4096;  ///< longer keys would take too much memory

}  // namespace

void PageCounts::add(const KeyRange& range, std::int64_t revision, std::int64_t count) {
  if (range.from.size() + range.to.size() > kMostPageKeyBytes) {
    return;
  }
  Known& known = next_ < known_.size() ? known_[next_] : known_.emplace_back();
  known = {revision, std::string(range.from), std::string(range.to), count};
  next_ = (next_ + 1) % kMostPageCounts;
}

const PageCounts::Known* PageCounts::find(const KeyRange& range, std::int64_t revision) const {
  const Known* best = nullptr;
  for (const Known& known : known_) {
    if (known.revision == revision && known.to == range.to && known.from <= range.from &&
        (best == nullptr || known.from > best->from)) {
      best = &known;
    }
  }
  return best;
}

}  // namespace quorate::kv
