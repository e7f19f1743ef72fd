#include "ranges/service/policy/split_by_load.h"

#include <algorithm>
#include <span>
#include <utility>
#include <variant>

#include "base/match.h"
#include "ranges/mvcc/key_encoding.h"

namespace quorate::ranges {
namespace {

constexpr std::uint32_t kSamplesPerPeriod = 16;
constexpr std::uint32_t kHotPeriodsUntilSplit = 5;
constexpr std::size_t kMaxSampledRequests = std::size_t{4} * kSamplesPerPeriod * kHotPeriodsUntilSplit;
constexpr std::size_t kMaxHotKeyBytes = 128;

bool halves(std::span<const std::string> sample, const std::string& key) {
  const auto left = static_cast<std::size_t>(std::ranges::count_if(sample, [&](const auto& one) { return one < key; }));
  return 4 * left >= sample.size() && 4 * left <= 3 * sample.size();
}

ByteView first_key_of_transaction(const mvcc::Operation& operation) {
  if (const auto* scan = std::get_if<mvcc::Scan>(&operation)) {
    return scan->is_backward ? scan->to.view() : scan->from.view();
  }
  const std::vector<ByteView> keys = mvcc::keys_of(operation);
  return keys.empty() ? ByteView() : keys.front();
}

}  // namespace

ByteView load_key_of(const Operation& operation) {
  const ByteView key =
      std::visit(Match{[](const Get& one) { return one.keys.empty() ? ByteView() : one.keys.front().view(); },
                       [](const Put& one) { return one.pairs.empty() ? ByteView() : one.pairs.front().key.view(); },
                       [](const Erase& one) { return one.keys.empty() ? ByteView() : one.keys.front().view(); },
                       [](const CompareAndSwap& one) { return one.pair.key.view(); },
                       [](const Scan& one) { return one.is_backward ? one.to.view() : one.from.view(); },
                       [](const mvcc::Operation& one) { return first_key_of_transaction(one); },
                       [](const auto&) { return ByteView(); }},
                 operation);
  return key.substr(0, kMaxKeyBytes);
}

bool RangeLoad::count(Instant now, ByteView key) {
  if (is_idle()) {
    since_ = now;
  }
  if (sample_every_ != 0 && requests_ % sample_every_ == 0 && sample_.size() < kMaxSampledRequests) {
    sample_.emplace_back(key);
  }
  return requests_++ == 0;
}

void RangeLoad::end_period(Instant now, std::uint32_t hot) {
  const Duration::rep length = std::max<Duration::rep>((now - since_).count(), 1);
  per_second_ = static_cast<std::uint32_t>(requests_ * Duration(std::chrono::seconds(1)).count() / length);
  std::shift_right(recent_.begin(), recent_.end(), 1);
  recent_.front() = per_second_;
  if (per_second_ == 0 && sustained() == 0) {
    recent_ = {};  // the range is idle, so no further period begins
  }
  if (hot != 0 && per_second_ >= hot) {
    ++hot_periods_;
    sample_every_ = std::max(requests_ / kSamplesPerPeriod, 1U);
  } else {
    hot_periods_ = 0;
    sample_every_ = 0;
    sample_ = std::vector<std::string>();
    hot_key_.clear();
  }
  requests_ = 0;
  since_ = now;
}

std::uint32_t RangeLoad::sustained() const {
  auto sorted = recent_;
  std::ranges::sort(sorted);
  return sorted[sorted.size() / 2];
}

std::optional<std::string> RangeLoad::take_split_key(const Descriptor& range) {
  if (hot_periods_ <= kHotPeriodsUntilSplit || sample_.size() < 2) {
    return std::nullopt;
  }
  hot_periods_ = 0;
  const std::vector<std::string> sample = std::exchange(sample_, {});
  std::vector<std::string> sorted = sample;
  std::ranges::sort(sorted);
  const std::string& median = sorted[sorted.size() / 2];
  const std::span<const std::string> all = sample;
  const bool is_stable = halves(all.first(all.size() / 2), median) && halves(all.subspan(all.size() / 2), median);
  const bool has_hot_key = !is_stable && 2 * std::ranges::count(sample, median) > std::ssize(sample);
  hot_key_ = has_hot_key ? median.substr(0, kMaxHotKeyBytes) : "";
  if (!is_stable) {
    return std::nullopt;
  }
  const std::string key = kind_of(range.id) == KeySpaceKind::transactional
                              ? mvcc::encode_bound(ByteView(median).substr(0, mvcc::kMaxUserKeyBytes))
                              : median;
  return key > range.start && range.contains(key) ? std::optional(key) : std::nullopt;
}

}  // namespace quorate::ranges
