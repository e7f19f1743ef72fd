#pragma once
// Quantiles of a histogram's recent values. They cover the last 5 to 10 minutes, if they are read at least that often.
//
// Recording has no extra cost: each read compares the histogram with an earlier copy. Owned by its reader.

#include <algorithm>
#include <array>
#include <chrono>
#include <cstdint>
#include <functional>
#include <limits>
#include <optional>

#include "base/histogram.h"

namespace quorate::server {

class WindowedQuantiles {
 public:
  /// Updates the window from the cumulative histogram `all`. Call it on every scrape, before quantile().
  void read(const Histogram& all, Instant now) {
    constexpr Duration kPeriod = std::chrono::minutes(5);
    if (!latest_ ||
        !std::ranges::equal(latest_->counts(), all.counts(), std::less_equal())) {  // the histogram was reset
      earlier_ = Histogram(all.bounds());
      latest_ = all;
      began_ = now;
    } else if (now - began_ >= kPeriod) {
      earlier_ = latest_;
      latest_ = all;
      began_ = now;
    }
    count_ = all.count() - earlier_->count();
    for (std::size_t i = 0; i < all.counts().size(); ++i) {
      counts_[i] = all.counts()[i] - earlier_->counts()[i];
    }
  }
  /// The `part` quantile (0 to 1), interpolated as in Prometheus. NaN if there were no values.
  [[nodiscard]] double quantile(double part) const {
    double rank = part * static_cast<double>(count_);
    double lower = 0;
    for (std::size_t i = 0; i < latest_->bounds().size(); ++i) {
      const auto here = static_cast<double>(counts_[i]);
      const auto upper = static_cast<double>(latest_->bounds()[i]);
      if (here > 0 && rank <= here) {
        return lower + (upper - lower) * rank / here;
      }
      rank -= here;
      lower = upper;
    }
    return count_ == 0 ? std::numeric_limits<double>::quiet_NaN() : lower;
  }

 private:
  std::optional<Histogram> earlier_;
  std::optional<Histogram> latest_;  ///< the histogram when this period began; becomes `earlier_` when it ends
  Instant began_;
  std::array<std::uint64_t, Histogram::kMaxBounds + 1> counts_{};
  std::uint64_t count_ = 0;
};

}  // namespace quorate::server
