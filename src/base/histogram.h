#pragma once
// Counts values in buckets, for the histograms of /metrics.
//
// Adding a value costs a few comparisons. The search begins with the lowest bound, because most durations are short.
// There is no lock and no allocation: one thread writes and reads.

#include <array>
#include <cstddef>
#include <cstdint>
#include <numeric>
#include <span>

#include "base/time.h"

namespace quorate {

/// Returns kCount bucket upper bounds that start at `first` and double each time.
template <std::size_t kCount>
consteval std::array<std::int64_t, kCount> doubling_bounds(std::int64_t first) {
  std::array<std::int64_t, kCount> bounds{};
  for (std::int64_t& bound : bounds) {
    bound = first;
    first *= 2;
  }
  return bounds;
}

/// Nanoseconds, 1 ms to 8.192 s: etcd's buckets for disk and request latencies.
inline constexpr auto kLatencyBounds = doubling_bounds<14>(1'000'000);
/// Nanoseconds, 62.5 us to 262 s: for durations that are often below 1 ms.
inline constexpr auto kFineLatencyBounds = doubling_bounds<23>(62'500);
/// Bucket bounds from 1 to 8 million, for histograms that record counts rather than durations.
inline constexpr auto kCountBounds = doubling_bounds<24>(1);

class Histogram {
 public:
  static constexpr std::size_t kMaxBounds = 24;

  /// `bounds` are the inclusive upper bounds of the buckets, in ascending order. The array must be a constant. An extra
  /// bucket counts the values above the last bound.
  explicit constexpr Histogram(std::span<const std::int64_t> bounds) : bounds_(bounds) {}

  void add(std::int64_t value, std::uint64_t times = 1) {
    std::size_t range = 0;
    while (range < bounds_.size() && value > bounds_[range]) {
      ++range;
    }
    counts_[range] += times;
    sum_ += value * static_cast<std::int64_t>(times);
  }
  void add(Duration time, std::uint64_t times = 1) { add(time.count(), times); }

  [[nodiscard]] std::span<const std::int64_t> bounds() const { return bounds_; }
  /// The count of each bucket. The last count is for the values above the highest bound.
  [[nodiscard]] std::span<const std::uint64_t> counts() const { return {counts_.data(), bounds_.size() + 1}; }
  [[nodiscard]] std::int64_t sum() const { return sum_; }
  [[nodiscard]] std::uint64_t count() const {
    return std::accumulate(counts_.begin(), counts_.end(), std::uint64_t{0});
  }

 private:
  std::span<const std::int64_t> bounds_;
  std::array<std::uint64_t, kMaxBounds + 1> counts_{};
  std::int64_t sum_ = 0;
};

}  // namespace quorate
