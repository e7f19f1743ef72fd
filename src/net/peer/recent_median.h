#pragma once
// The median of the last few durations. Unlike a mean, it ignores a single pause. A plain value type.

#include <algorithm>
#include <array>
#include <cstddef>

#include "base/time.h"

namespace quorate::peer {

class RecentMedian {
 public:
  void add(Duration value) { values_[count_++ % values_.size()] = value; }

  /// Missing values count as zero.
  [[nodiscard]] Duration get() const {
    auto sorted = values_;
    std::ranges::sort(sorted);
    return sorted[sorted.size() / 2];
  }

 private:
  std::array<Duration, 9> values_{};
  std::size_t count_ = 0;
};

}  // namespace quorate::peer
