#include "usage/recent_keys.h"

#include <algorithm>

#include "base/hash.h"
#include "codec/crc32c.h"
#include "usage/size.h"

namespace quorate::usage {
namespace {

constexpr auto kRecentMs = static_cast<std::int64_t>(1000 * kRecentSeconds);
constexpr std::size_t kMaxPeriods = kRecentMs / RecentKeys::kPeriodMs + 1;

/// Every put computes this, so it uses the CPU's checksum. Two halves give 64 bits.
std::uint64_t hash_of_key(ByteView key) {
  Hasher hasher;
  hasher.add(std::uint64_t{codec::crc32c(key)} << 32 | codec::crc32c(key.substr(key.size() / 2)));
  return hasher.value();
}

/// A key that is in the sample of one threshold is in those of all lower ones.
bool is_in_sample(std::uint64_t hash, std::uint64_t bytes, std::uint64_t threshold) {
  return static_cast<double>(hash >> 11) * 0x1p-53 * static_cast<double>(threshold) < static_cast<double>(bytes);
}

}  // namespace

void RecentKeys::note_write(ByteView key, std::uint64_t bytes, WallTime time) {
  const std::uint64_t hash = hash_of_key(key);
  Period& period = periods_[time.unix_ms / kPeriodMs];
  if (is_in_sample(hash, bytes, period.threshold)) {
    period.bytes[hash] = bytes;
  }
  while (period.bytes.size() > kKeysPerPeriod) {
    period.threshold *= 2;
    threshold_ = std::max(threshold_, period.threshold);
    std::erase_if(period.bytes,
                  [&](const auto& one) { return !is_in_sample(one.first, one.second, period.threshold); });
  }
  if (periods_.size() > kMaxPeriods) {
    periods_.erase(periods_.begin());
  }
}

void RecentKeys::expire(WallTime now) {
  periods_.erase(periods_.begin(), periods_.lower_bound((now.unix_ms - kRecentMs) / kPeriodMs));
  threshold_ = 1;
  for (const auto& [number, period] : periods_) {
    threshold_ = std::max(threshold_, period.threshold);
  }
}

std::uint64_t RecentKeys::recent_bytes(ByteView key, std::uint64_t bytes) const {
  const std::uint64_t hash = hash_of_key(key);
  const auto has_key = [hash](const auto& period) { return period.second.bytes.contains(hash); };
  return is_in_sample(hash, bytes, threshold_) && std::ranges::any_of(periods_, has_key) ? std::max(bytes, threshold_)
                                                                                         : 0;
}

}  // namespace quorate::usage
